import { type ErrorCode, KvorumError } from "../base/errors.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";

/** Returns the reply of an internal command, or throws it as a KvorumError if it is an error. */
export function replyValue(reply: Reply): Reply {
  if (!(reply instanceof ReplyError)) return reply;
  const space = reply.message.indexOf(" ");
  throw new KvorumError(reply.message.slice(0, space) as ErrorCode, reply.message.slice(space + 1));
}
