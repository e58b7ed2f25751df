import http, { type RefinedResponse } from "k6/http";
import { BASE } from "./report.js";

export enum Size {
  Small = 1,
  Large = 5,
}

export interface Order {
  item: string;
  size: Size;
}

export class Shop {
  private orders = 0;

  constructor(private readonly customer: string) {}

  order(order: Order): RefinedResponse<"text"> {
    return http.post(`${BASE}/echo/${this.customer}/${++this.orders}`, JSON.stringify(order));
  }

  refuse(reason: string): never {
    throw new Error(reason);
  }
}
