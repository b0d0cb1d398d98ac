import { ReplyWriter } from "../../protocol/reply-writer.ts";

/** Receives the replies of `redis.call`. A command handler that is given this writer was called by a script. */
export const callWriter: ReplyWriter = new ReplyWriter();
