import assert from "node:assert/strict";
import { test } from "node:test";
import { commandOf } from "../../protocol/commands/table.ts";
import { acknowledgeJobIfWritableSource, acknowledgeJobSource } from "../../protocol/job-scripts.ts";
import { encodeCall } from "../../replica/caller.ts";
import { Transaction } from "./client-state.ts";

function transactionOf(...commands: readonly (string | string[])[]): Transaction {
  const transaction = new Transaction(0);
  for (const command of commands) {
    const args = encodeCall(Array.isArray(command) ? command : command.split(" "));
    transaction.queue(commandOf(args), args, true);
  }
  return transaction;
}

test("only a transaction that begins with an acknowledgment and has IF may drain a full store", () => {
  const script = (source: string): string[] => ["EVAL", source, "0"];
  const accepted = [
    "XACK s g 1-1",
    "XDEL s 1-1",
    script(acknowledgeJobSource),
    script(acknowledgeJobIfWritableSource),
  ];
  const others = ["XADD s * f v", "XLEN s", "DEL s", script(acknowledgeJobSource.replace("SET", "GET"))];
  for (const first of [...accepted, ...others]) {
    const transaction = transactionOf(first, "XACK s g 1-1");
    assert.equal(transaction.mayDrain, false);
    transaction.branch = "if";
    assert.equal(transaction.mayDrain, accepted.includes(first), String(first));
  }
});

test("the growth of such a transaction is the size of its requests that add data, if that bounds it", () => {
  for (const [commands, bytes] of [
    [["DEL k", "GET k"], 0],
    [["SET k v", "DEL k", "SET k v"], 2 * "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n".length],
    [["COPY k j"], Number.POSITIVE_INFINITY],
    [["EVAL return 0"], Number.POSITIVE_INFINITY],
  ] as const)
    assert.equal(transactionOf("XACK s g 1-1", ...commands).growthBytes, bytes, String(commands));
});
