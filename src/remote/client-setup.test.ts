import assert from "node:assert/strict";
import { test } from "node:test";
import { answeredError, KvClientError } from "../client/errors.ts";
import { ReplyError } from "../protocol/reply.ts";
import { toErrorReply } from "./client-setup.ts";

test("an error reply is recognized with or without a code, and a failure of the client is thrown", () => {
  for (const reply of [new ReplyError("OOM no memory"), new ReplyError("books: no such index")])
    assert.deepEqual(toErrorReply(answeredError(reply, false)), reply);
  const timeout = new KvClientError("TIMEOUT", "no reply");
  for (const error of [timeout, new KvClientError("ERR", "no session", "no", { cause: timeout })])
    assert.throws(() => toErrorReply(error), error);
});
