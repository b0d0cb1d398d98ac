import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Stream, StreamHandler } from "../../platform/net/net.ts";
import {
  encode,
  exclusiveRequest,
  linkCommand,
  probeAnswer,
  probeFrame,
  resumeRequest,
  sharedRequest,
  unwatchRequest,
} from "./link-protocol.ts";
import type { LinkSession } from "./link-session.ts";
import { ReplyFrames } from "./reply-frames.ts";

/** The current user of a link. */
export interface LinkUser {
  reply(reply: Buffer): void;
  /** Called after the replies of one read. Returns false to stop reading until `ShardLink.resume`. */
  wantsMore(): boolean;
  broken(): void;
  /** Called before the link writes, so that the user can send what it has collected. */
  flushing?(link: ShardLink): void;
  /** Receives the IDs of `positionFrame`. */
  blockedAfter?(ids: string): void;
  /** Called for each `probeFrame`, which shows that the command has been blocked until now. */
  probed?(): void;
  /** Whether the outstanding commands would continue at another member if the link were closed. */
  readonly canMove?: boolean;
}

/** The member at the other end of a link. */
export interface LinkTarget {
  readonly shard: number;
  /** Its peer address; "" for this member. */
  readonly peer: string;
  /** Called whenever bytes arrive from it. */
  heard(): void;
  /** Makes further commands prefer another member for a while. */
  avoid(): void;
  closed(link: ShardLink): void;
}

/** The sending end of a connection to a member that executes commands for this member's clients. */
export class ShardLink implements StreamHandler {
  readonly target: LinkTarget;
  /** Undefined while the link is idle. */
  user: LinkUser | undefined;
  /** The ID of the link among the clients of the other member. */
  clientId = 0;
  /** The ID of the process at the other end, if it has reported one. */
  runId: string | undefined;
  /** When the link last became idle. */
  idleSinceMs = 0;
  isOpen = true;
  /** Whether the other end watches missing keys for a client. */
  hasWatches = false;
  /** Undefined within the process. */
  session: LinkSession | undefined;
  readonly #stream: Stream;
  readonly #clock: Clock;
  readonly #frames = new ReplyFrames();
  /** The client state at the other end, as `settingsOf` returns it; "" if it is unknown. */
  #settings = "";
  #unsent: Buffer[] = [];
  /** The range that follows `#unsent`. It grows while requests are adjacent in one buffer. */
  #last: Buffer | undefined;
  #from = 0;
  #to = 0;
  #unsentBytes = 0;
  #isFlushing = false;
  #isPaused = false;
  #isEnding = false;
  #isShared = false;

  constructor(stream: Stream, target: LinkTarget, clock: Clock) {
    this.#stream = stream;
    this.target = target;
    this.#clock = clock;
  }

  /** The size of the reply that has partly arrived. */
  get partialBytes(): number {
    return this.#frames.partialBytes;
  }

  /** Sets the client state for the commands that are sent next. */
  actAs(settings: string): void {
    if (settings !== this.#settings) this.send(encode(linkCommand, "as", ...settings.split(" ")));
    this.#settings = settings;
  }

  /** Tells the other end whether the commands that are sent next belong to several clients. */
  setShared(isShared: boolean): void {
    if (isShared !== this.#isShared && this.session !== undefined)
      this.send(isShared ? sharedRequest : exclusiveRequest);
    this.#isShared = isShared;
  }

  /** Called after sending a command that may change the client state at the other end. */
  forgetSettings(): void {
    this.#settings = "";
  }

  /** Tells the other end that all commands that it refused because of a freeze have been seen. */
  acknowledgeFreeze(): void {
    this.send(resumeRequest);
  }

  /** Ends the watches at the other end, if there are any. */
  unwatch(): void {
    if (this.hasWatches) this.send(unwatchRequest);
    this.hasWatches = false;
  }

  /** Sends bytes, which must not change afterwards, with one write per event loop iteration. */
  send(request: Buffer, from: number = 0, to: number = request.length): void {
    if (request !== this.#last || from !== this.#to) {
      this.flushSoon();
      this.#endRange();
      this.#last = request;
      this.#from = from;
    }
    this.#to = to;
    this.#unsentBytes += to - from;
  }

  #endRange(): void {
    const last = this.#last;
    if (last === undefined) return;
    this.#unsent.push(this.#to - this.#from === last.length ? last : last.subarray(this.#from, this.#to));
    this.#last = undefined;
  }

  flushSoon(): void {
    if (!this.#isFlushing) this.#clock.nextTurn(() => this.flush());
    this.#isFlushing = true;
  }

  resume(): void {
    if (this.#isPaused) this.#stream.resume();
    this.#isPaused = false;
  }

  /** Closes the sending side, which cancels a blocked command. A reply that was already on its way still arrives. */
  end(): void {
    this.flush();
    this.#isEnding = true;
    this.#stream.end();
  }

  get isReusable(): boolean {
    return this.isOpen && !this.#isEnding;
  }

  destroy(): void {
    this.#stream.destroy();
    this.closed();
  }

  received(buffer: Buffer, length: number): boolean {
    this.target.heard();
    this.#frames.push(Buffer.from(buffer.subarray(0, length)), this.#onReply);
    this.#isPaused = this.user?.wantsMore() === false;
    return !this.#isPaused;
  }

  drained(): void {}

  ended(): void {
    this.destroy();
  }

  closed(): void {
    if (!this.isOpen) return;
    const { user } = this;
    this.isOpen = false;
    this.user = undefined;
    this.target.closed(this);
    user?.broken();
  }

  readonly #onReply = (reply: Buffer): void => {
    const { user } = this;
    if (reply[0] !== probeFrame[0]) user?.reply(reply);
    else if (reply.length > probeFrame.length)
      user?.blockedAfter?.(reply.toString("latin1", 1, reply.length - 2));
    else {
      user?.probed?.();
      // The rest of this iteration's input may show that the client has disconnected, which ends the link.
      this.#clock.nextTurn(() => {
        if (user !== undefined && user === this.user && this.isReusable) this.#stream.write(probeAnswer);
      });
    }
  };

  flush(): void {
    if (this.isReusable) this.user?.flushing?.(this);
    this.#isFlushing = false;
    this.#endRange();
    const requests = this.#unsent;
    const isShort = this.#unsentBytes <= limits.turnBytesMax;
    this.#unsent = [];
    this.#unsentBytes = 0;
    if (!this.isReusable || requests.length === 0) return;
    if (requests.length === 1) this.#stream.write(requests[0]!);
    else if (isShort) this.#stream.write(Buffer.concat(requests));
    else this.#stream.writeAll(requests);
  }
}
