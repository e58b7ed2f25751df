// Makes and tests the nodes that a page has thousands of. domhandler's own classes run three constructors for a node, and
// V8 cannot specialise those, because all kinds of node share them. These have the same fields and the same methods.

import { type AnyNode, type ChildNode, Element, type ParentNode, Text } from "domhandler";

/** An object with this prototype inherits nothing, and V8 keeps it smaller than one without any prototype. */
// oxlint-disable-next-line typescript/no-extraneous-class
class Attributes {}
Object.setPrototypeOf(Attributes.prototype, null);
Reflect.deleteProperty(Attributes.prototype, "constructor");

class FlatElement {
  parent: ParentNode | null = null;
  prev: ChildNode | null = null;
  next: ChildNode | null = null;
  children: ChildNode[] = [];
  readonly attribs: object = new Attributes();
  readonly name: string;
  readonly type: string;
  readonly namespace: string;

  constructor(name: string, namespace: string) {
    this.name = name;
    this.type = name === "script" ? "script" : name === "style" ? "style" : "tag";
    this.namespace = namespace;
  }
}
Object.setPrototypeOf(FlatElement.prototype, Element.prototype);

class FlatText {
  parent: ParentNode | null = null;
  prev: ChildNode | null = null;
  next: ChildNode | null = null;
  readonly type: string = "text";
  data: string;

  constructor(data: string) {
    this.data = data;
  }
}
Object.setPrototypeOf(FlatText.prototype, Text.prototype);

export function newElement(name: string, namespace: string): Element {
  return new FlatElement(name, namespace) as Element;
}

export function newText(data: string): Text {
  return new FlatText(data) as Text;
}

export function isTag(node: AnyNode): node is Element {
  const type: string = node.type;
  return type === "tag" || type === "script" || type === "style";
}

export function isText(node: AnyNode): node is Text {
  return (node.type as string) === "text";
}

export function hasChildren(node: AnyNode): node is ParentNode {
  return (node as Partial<ParentNode>).children !== undefined;
}
