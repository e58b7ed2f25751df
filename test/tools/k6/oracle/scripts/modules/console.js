// What a script logs reaches the user, from every phase.

console.log("<<init>>");

export function setup() {
  console.info("<<setup>>");
}

export default function () {
  console.log("<<values", 1, true, null, undefined, "end>>");
  console.warn("<<warning>>");
  console.error("<<error>>");
  console.debug("<<hidden>>");
}

export function teardown() {
  console.log("<<teardown>>");
}
