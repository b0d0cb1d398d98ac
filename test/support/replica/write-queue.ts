import { limits } from "../../../src/base/limits.ts";
import { encodeArguments } from "../../../src/engine/executor/transaction.ts";
import type { Clock } from "../../../src/platform/clock.ts";
import type { Arguments } from "../../../src/protocol/arguments.ts";
import { ReplyWriter } from "../../../src/protocol/reply-writer.ts";
import type { Origin } from "../../../src/replica/contract.ts";
import { Hold } from "../../../src/replica/hold.ts";
import { WriteQueue } from "../../../src/replica/write/write-queue.ts";

/** A write queue that belongs to no member. */
export function newWriteQueue(clock: Clock): WriteQueue {
  return new WriteQueue({
    clock,
    bytesMax: limits.proposalBytesMax,
    holdTimeout: () => undefined,
    onAdded() {},
  });
}

/** An origin that records its replies. */
export class Caller implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly hold: Hold = new Hold(() => {});
  readonly isGone = false;
  readonly isWaiting = true;
  answers = 0;

  perform(): void {}

  answered(): void {
    this.answers++;
  }

  progressed(): void {}

  get said(): string {
    return this.out.buffer.toString("latin1", 0, this.out.length);
  }
}

export function words(line: string): Arguments {
  return encodeArguments(line.split(" ").map((word) => Buffer.from(word)));
}
