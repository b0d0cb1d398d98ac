import type { Clock, Timer } from "../../platform/clock.ts";
import type { ResponseEncoder } from "../calls/answers.ts";
import type { Method } from "../calls/call.ts";
import type { DatabaseWatches } from "../watch/database-watches.ts";
import { WatchEvents } from "../watch/events.ts";
import { type WatchHost, WatchStream } from "../watch/watch-stream.ts";

/** The Watch service: streams key changes to clients. */
export class WatchService implements WatchHost {
  readonly answers: ResponseEncoder;
  readonly events: WatchEvents;
  readonly watches: DatabaseWatches;
  readonly clock: Clock;
  readonly streams: Set<WatchStream> = new Set();
  readonly methods: Readonly<Record<string, Method>> = {
    Watch: {
      request: "WatchRequest",
      response: "WatchResponse",
      streamsResponses: true,
      open: (call) => new WatchStream(call, this),
    },
  };
  readonly #revision: () => number;
  readonly #progressTimer: Timer;

  /** `revision` returns the revision of this member's state. */
  constructor(
    answers: ResponseEncoder,
    watches: DatabaseWatches,
    clock: Clock,
    revision: () => number,
    progressIntervalMs: number,
  ) {
    this.answers = answers;
    this.events = new WatchEvents(answers);
    this.watches = watches;
    this.clock = clock;
    this.#revision = revision;
    this.#progressTimer = clock.every(progressIntervalMs, () => {
      for (const stream of this.streams) stream.sendIdleProgress();
    });
  }

  get revision(): number {
    return this.#revision();
  }

  close(): void {
    this.#progressTimer.cancel();
    for (const stream of this.streams) stream.close();
  }
}
