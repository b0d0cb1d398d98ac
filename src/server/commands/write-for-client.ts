import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Command } from "../../protocol/commands/row.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { ReplyDecoder } from "../../protocol/reply-decoder.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { DONE, LATER, type Request } from "../../replica/contract.ts";
import type { ClientContext, ServerContext } from "../context.ts";
import { isSeenByOthers } from "../pause.ts";

/**
 * Returns a function that writes a command to the log as a step of a client's local command, and resolves with its reply. The writes have
 * the database and the quorum that the client has now, and go on when the client is gone. Rights are not checked.
 */
export function writerFor({ server, state: { db }, request }: ClientContext): Write {
  return submitter(server, { ...request, db });
}

function submitter({ replica, pause, clock }: ServerContext, chosen: Request): Write {
  return (command, words) =>
    new Promise((resolve) => {
      const args = encodeArguments([
        ...command.fullName.split("|").map((word) => Buffer.from(word)),
        ...words,
      ]);
      const out = new ReplyWriter();
      const drain = (): void => clock.nextTurn(offer);
      const origin = { out, isGone: false, isWaiting: false, perform() {}, progressed() {}, answered, drain };
      offer();

      function offer(): void {
        const { trouble } = replica;
        const refusal = trouble?.everything ?? (command.route === "read" ? undefined : trouble?.everyWrite);
        if (refusal !== undefined) resolve(new ReplyError(refusal));
        else if (!pause.holds(origin, isSeenByOthers(replica.store, command, args))) {
          const verdict = replica.submit({ ...chosen, command, args, origin });
          origin.isWaiting = verdict === LATER;
          if (verdict === DONE) answered();
        }
      }

      function answered(): void {
        origin.isWaiting = false;
        const decoder = new ReplyDecoder("bytes");
        decoder.push(out.buffer, out.length);
        decoder.next();
        resolve(decoder.value);
      }
    });
}

export type Write = (command: Command, words: readonly Buffer[]) => Promise<Reply>;
