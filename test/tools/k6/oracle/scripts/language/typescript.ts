// TypeScript with enums, parameter properties and a local module runs.

import { check } from "k6";
import type { Options } from "k6/options";
import { type Order, Shop, Size } from "../lib/shop.ts";

export const options: Options = { iterations: 2 };

const shop = new Shop("ada");
const orders = [
  { item: "tea", size: Size.Small },
  { item: "cake", size: Size.Large },
] satisfies Order[];

export default function (): void {
  for (const order of orders) check(shop.order(order), { echoed: (r) => r.json("item") === order.item });
  if (__ITER === 1) shop.refuse("<<sold out>>");
}
