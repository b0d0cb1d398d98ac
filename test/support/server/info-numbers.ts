import assert from "node:assert/strict";
import type { Send } from "./virtual-node.ts";

/** Returns the numbers in the named fields of INFO. A field that is missing is NaN. */
export async function infoNumbers(send: Send, ...names: readonly string[]): Promise<number[]> {
  const [text] = await send("INFO everything");
  return names.map((name) => Number(new RegExp(`[\\n,]${name}[:=](.*?)[\\r,]`).exec(text!)?.[1]));
}

export async function assertPositive(send: Send, ...names: readonly string[]): Promise<void> {
  for (const [i, value] of (await infoNumbers(send, ...names)).entries())
    assert.ok(value > 0, `${names[i]} is ${value}`);
}
