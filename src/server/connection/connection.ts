import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { User } from "../../engine/state/users/rights.ts";
import type { Stream, StreamHandler } from "../../platform/net/net.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import { mayWait } from "../../protocol/commands/table.ts";
import type { PushMessage } from "../../protocol/push-message.ts";
import { BROKEN, COMMAND, PARTIAL } from "../../protocol/request-decoder.ts";
import { FULL, LATER, type Origin, type Request, type Verdict } from "../../replica/contract.ts";
import type { ClientContext } from "../context.ts";
import type { Server } from "../server.ts";
import { ClientState } from "./client-state.ts";
import { refreshFastPath } from "./dispatch.ts";
import { HeldMemory } from "./held-memory.ts";
import { Input } from "./input.ts";
import { LateAnswer } from "./late-answer.ts";
import { LocalCommands } from "./local-commands.ts";
import { OutputWatch } from "./output-watch.ts";
import { ClientReplies } from "./replies.ts";
import { ReplyQueue } from "./reply-queue.ts";
import { TextFace } from "./text-face.ts";

/**
 * What the connection waits for before it decodes the next command. Every wait ends through "turn", so that kept bytes are
 * processed once and in order:
 *
 *     nothing ─► replies   the connection itself answers the next command, and replies to earlier ones are still to come
 *             ─► replica   the replica is full, and will call `drain`
 *             ─► client    the client does not take its replies
 *             ─► turn      the next turn of the event loop: the other connections come first
 */
type Wait = "nothing" | "replies" | "replica" | "client" | "turn";

/** What differs between the ports that speak RESP. */
export interface Port {
  /** The protocol of inline commands. Absent: the setting `inline-protocol` decides. */
  readonly inlineProtocol?: "redis";
  /** Handles one command. Returns false if it has to wait; it is then decoded again later. */
  dispatch(connection: Connection, args: Arguments): boolean;
  closed?(connection: Connection): void;
}

/** An error of the decoder. */
interface Fault {
  /** The decoder cannot find the next command any more: the connection has to close. */
  readonly isBroken: boolean;
  readonly error: string;
}

/**
 * The life of a connection, which only goes forward:
 *
 *     open ─► ending    the client sends no more, or the node stops: what came is answered, then the connection closes
 *          ─► closing   nothing more is carried out: the connection closes as soon as its replies are sent
 *          ─► closed    the stream has all replies, and closes when it has sent them
 *          ─► gone      the stream is closed
 */
const OPEN = 0;
const ENDING = 1;
const CLOSING = 2;
const CLOSED = 3;
const GONE = 4;
type Life = typeof OPEN | typeof ENDING | typeof CLOSING | typeof CLOSED | typeof GONE;

/**
 * The connection of one client: takes its bytes, hands its commands to dispatch, and sends the replies in order.
 *
 *     received ─► [kept bytes] ─► decoder ─► dispatch ─► replica ─► out ─► one write at the end of the turn
 *                      ▲                        │
 *                      └── stays here while ────┘ FULL, or while too many replies are unsent
 *
 * Invariant: the client gets replies in the order of its commands. What the connection answers by itself either waits
 * until the replica has answered all commands before it, or is answered ahead of its turn and held (reply-queue.ts).
 */
export class Connection implements StreamHandler, Origin, ClientContext {
  readonly out: ClientReplies;
  readonly state: ClientState;
  readonly server: Server;
  readonly stream: Stream;
  readonly request: Request;
  readonly local: LocalCommands;
  readonly memory: HeldMemory;
  /** Memory that `server.clientMemory` has counted for this client. */
  countedBytes = 0;
  /** Plain commands may bypass admission, except for the ACL and memory checks: see `refreshFastPath`. */
  canUseFastPath = false;
  /** The client's user, if there is something that this user may not do. */
  limited: User | undefined = undefined;
  /** Answers a local command later, such as WAIT. */
  readonly late: LateAnswer;

  readonly #port: Port;
  readonly #input: Input;
  /** Set if the client speaks the text protocol. */
  #text: TextFace | undefined;
  readonly #replies: ReplyQueue;
  readonly #outputWatch = new OutputWatch();
  #waitsFor: Wait = "nothing";
  /** An error of the decoder, held until the commands before it are answered. */
  #heldFault: Fault | undefined;
  #life: Life = OPEN;
  /** The last command may wait for a key, for ever. */
  #mayWait = false;
  /** The server will call `flush` at the end of this turn. */
  #isFlushing = false;
  /** Commands are being carried out. */
  #isWorking = false;
  /** Time that timed commands have taken in this turn. */
  #spentMs = 0;
  /** Bytes that were read in this turn. With TLS they come in many small reads. */
  #turnBytes = 0;
  readonly #send: (bytes: Buffer) => boolean;

  constructor(server: Server, port: Port, stream: Stream, id: number) {
    this.#port = port;
    this.late = new LateAnswer(this, server.clock);
    this.server = server;
    this.stream = stream;
    this.out = new ClientReplies(this);
    this.#replies = new ReplyQueue(this.out);
    this.state = new ClientState(id, stream, server.coarseMs);
    server.access.greet(this.state, stream.certifiedName);
    this.#input = new Input({
      clock: server.clock,
      inlineProtocol: port.inlineProtocol ?? server.settings.inlineProtocol,
      isStranger: () => server.mustAuthenticate(this.state),
      onText: (decoder) => {
        this.#text = new TextFace(this, decoder);
      },
      onPing: () => this.out.simple("PONG"),
      onOpened: () => this.#goOnSoon(),
    });
    this.local = new LocalCommands(this, this.#replies);
    this.memory = new HeldMemory(this, this.#input, this.#replies);
    this.#send = (bytes) => stream.write(bytes);
    this.request = {
      command: server.anyCommand,
      args: noArguments,
      db: 0,
      origin: this,
      readMode: server.settings.readMode,
      readQuorum: server.settings.readQuorum,
      readLagMs: 0,
      writeQuorum: 0,
    };
  }

  received(buffer: Buffer, length: number): boolean {
    this.server.stats.receivedBytes += length;
    // Keep reading, and drop the bytes: a client that cannot finish sending might not read its replies.
    if (this.isClosing) return true;
    this.state.lastActiveMs = this.server.coarseMs;
    if (this.#input.kept.length === 0) {
      const done = this.#work(buffer, 0, length);
      if (done < length) this.#keep(buffer, done, length);
    } else {
      this.#keep(buffer, 0, length);
      this.#workKept();
    }
    this.#flushSoon();
    if (this.isClosing) return true;
    if (this.#readsOn) return this.#input.kept.length < limits.turnBytesMax;
    if (this.#waitsFor !== "nothing") return false;
    this.#turnBytes += length;
    if (this.#turnBytes < limits.turnBytesMax) return true;
    // Probably more has come. The other connections come first.
    this.#goOnSoon();
    return false;
  }

  /** A blocked client may wait for ever. Its socket is read all the same, within a limit, to notice that it disconnects. */
  get #readsOn(): boolean {
    return this.late.isBlocked || this.#mayWait;
  }

  drained(): void {
    this.memory.sendingRoomBytes = 0;
    this.sendReplies();
    this.count();
    this.state.keyWatches?.resume();
    if (this.#waitsFor === "client") this.#goOnSoon();
  }

  ended(): void {
    this.#become(ENDING);
    this.#input.endFirstLines();
    this.#endWaiting();
    this.flush();
  }

  closed(error: Error | undefined): void {
    this.#become(GONE);
    this.late.cancel();
    this.#input.clear();
    this.server.forget(this, error);
    this.#port.closed?.(this);
  }

  /** The next command is decoded again after a call of `drain`. */
  waitForDrain(): void {
    this.#waitsFor = "replica";
  }

  drain(): void {
    if (this.#waitsFor === "replica") this.#goOnSoon();
  }

  answered(): void {
    this.#replies.answered();
    if (!this.isWaiting) {
      this.#mayWait = false;
      this.local.answered();
      this.#text?.settled();
      this.#endCommand();
    }
    this.#flushSoon();
  }

  progressed(): void {
    this.#flushSoon();
  }

  perform(command: Command, args: Arguments): void {
    if (this.isGone) {
      // What the client has sent before it disconnected is carried out, as far as it concerns others.
      if (!this.server.mayQueue(command)) return;
      this.out.muted = true;
    }
    this.local.perform(command, args);
  }

  get mayAnswerLater(): boolean {
    return !this.local.isWithinExec;
  }

  /** The local command that runs now will be answered later, with a call of `answered`. The commands behind it wait. */
  answersLater(): void {
    this.#replies.owe();
    this.waitForReplies();
  }

  /** Sends a message that answers no command: behind the replies so far, and never within one. */
  push(message: PushMessage): void {
    if (this.isClosing) return;
    this.out.pushMessage(message);
    this.#flushSoon();
  }

  disconnect(reason: string): void {
    if (!this.isGone) this.server.cutOff(this, reason);
  }

  get mayBeUndone(): boolean {
    return this.out.isWithinAnother && !this.isGone;
  }

  whenCommitted(action: () => void): void {
    this.out.afterReply(action);
  }

  tell(line: string): void {
    if (this.isClosing) return;
    this.out.between(() => this.out.simple(line));
    this.#flushSoon();
  }

  /** A command took `ms`. Past the limit for one turn, the other connections come first. */
  spent(ms: number): void {
    this.#spentMs += ms;
    if (this.#spentMs >= limits.turnMsMax && this.#isWorking && this.#waitsFor === "nothing")
      this.#goOnSoon();
  }

  /** At the end of a turn: sends the waiting replies. If none are still to come, goes on with what waited for them. */
  flush(): void {
    this.#isFlushing = false;
    this.#turnBytes = 0;
    this.sendReplies();
    this.count();
    this.state.keyWatches?.resume();
    if (!this.isWaiting && !this.isGone) this.#afterReplies();
  }

  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.server.flushSoon(this);
  }

  /** Brings this client's share in `server.clientMemory` up to date. */
  count(): void {
    if (!this.isGone) this.server.clientMemory.count(this, this.memory.heldBytes);
  }

  /**
   * Hands the waiting replies to the stream: at the end of a turn, or before if there are many. While the stream has unsent
   * bytes, replies gather in `out`: handed over one by one, even a short reply would keep a whole buffer.
   */
  sendReplies(): void {
    const { length, heldBytes, overflowed } = this.out;
    if (this.isGone || length + heldBytes === 0 || this.#text?.isTranslating) return;
    if (length > 0 && !overflowed && this.stream.unsentBytes === 0) this.#handOver();
    this.checkOutput();
  }

  /** Cuts the client off if too much waits for it. If much waits, reads no more commands until it has taken that. */
  checkOutput(): void {
    const { server, out } = this;
    const { waitingBytes } = this.memory;
    const watch = this.#outputWatch;
    if (waitingBytes === 0 && !out.overflowed && !watch.isRunning) return;
    const { normal, pubsub } = server.settings.outputLimits;
    const limit = this.state.isSubscribed || this.state.isMonitor ? pubsub : normal;
    const wasRunning = watch.isRunning;
    const isOver = watch.isOver(waitingBytes, limit, server.coarseMs);
    if (isOver || out.overflowed || waitingBytes > limits.outputBytesMax) {
      server.stats.overflowedClients++;
      this.cutOff("it takes its replies or messages too slowly: see client-output-buffer-limit");
      return;
    }
    if (watch.isRunning !== wasRunning) {
      if (wasRunning) server.slowClients.delete(this);
      else server.slowClients.add(this);
    }
    if (waitingBytes > limits.outputHighWaterBytes && this.#waitsFor === "nothing") {
      this.#waitsFor = "client";
      this.stream.pause();
    }
  }

  /** Closes at once, without sending what waits, and logs the reason. */
  cutOff(reason: string): void {
    this.#become(GONE);
    this.#input.clear();
    this.server.cutOff(this, reason);
  }

  /** The client has been idle for too long: closes. If it did not take the replies of an earlier close, cuts it off. */
  timeOut(): void {
    if (this.isClosing) this.cutOff("it is idle and takes no replies");
    else this.closeWhenSent();
  }

  /** Carries out no more commands, and closes when the replies so far are sent. */
  closeWhenSent(): void {
    this.#become(CLOSING);
    this.#flushSoon();
  }

  /** Answers the commands that were received, then closes. */
  closeWhenAnswered(): void {
    this.#endWaiting();
    this.#become(ENDING);
    this.#input.endFirstLines();
    this.stream.pause();
    this.#flushSoon();
  }

  /** The client sends no more, or the node stops: WAIT is answered. BLPOP is not, and nothing behind it is carried out. */
  #endWaiting(): void {
    this.late.unblock();
    if (!this.#mayWait) return;
    this.#become(CLOSING);
    this.server.replica.waiting.leave(this);
  }

  /** CLIENT KILL: closes at once. */
  kill(): void {
    this.#become(GONE);
    this.stream.destroy();
    this.server.forget(this, undefined);
  }

  /** Whether replies are translated into the text protocol. */
  get speaksText(): boolean {
    return this.#text !== undefined;
  }

  /** Whether commands were taken whose replies are still to come. */
  get isWaiting(): boolean {
    return this.#replies.owed > 0;
  }

  get mayWait(): boolean {
    return this.#mayWait;
  }

  get isBlocked(): boolean {
    return this.late.isBlocked || this.server.replica.waiting.has(this) || this.server.pause.has(this);
  }

  get isGone(): boolean {
    return this.#life === GONE;
  }

  get isClosing(): boolean {
    return this.#life >= CLOSING;
  }

  #become(life: Life): void {
    if (life > this.#life) this.#life = life;
  }

  /** Offers `request` to the replica. False: the replica is full; the command is decoded again later. */
  submit(): boolean {
    const verdict: Verdict = this.server.replica.submit(this.request);
    if (verdict === FULL) {
      this.#waitsFor = "replica";
      return false;
    }
    if (verdict === LATER) {
      this.#replies.owe();
      if (mayWait(this.request.command, this.request.args)) {
        this.#mayWait = true;
        this.waitForReplies();
      }
    }
    this.state.lastCommand = this.request.command.fullName;
    return true;
  }

  #handOver(): void {
    this.server.stats.sentBytes += this.out.length + this.out.lentBytes;
    this.memory.sendingRoomBytes += this.out.flush(this.#send);
  }

  /** Decodes no more until all replies are given: the next command depends on them. */
  waitForReplies(): void {
    if (this.isWaiting) this.#waitsFor = "replies";
  }

  /** Carries out the commands in bytes [at, end), as far as possible now. Returns the position of the first byte to keep. */
  #work(bytes: Buffer, at: number, end: number): number {
    assert(!this.#isWorking, "the commands of a connection are not decoded reentrantly");
    this.#isWorking = true;
    this.#spentMs = 0;
    refreshFastPath(this);
    const done = this.#carryOutAll(bytes, at, end);
    this.#isWorking = false;
    return done;
  }

  #carryOutAll(bytes: Buffer, at: number, end: number): number {
    const input = this.#input;
    let p = input.decoder === undefined ? input.open(bytes, at, end) : at;
    const { decoder } = input;
    if (decoder === undefined) return p;
    const from = p;
    // Lines kept until the protocol was known can be far more than one read: take them in parts, so that others get a turn.
    let stop = Math.min(end, from + 2 * limits.turnBytesMax);
    while (this.#waitsFor === "nothing" && !this.isClosing) {
      const found = decoder.next(bytes, p, stop);
      if (found === COMMAND) {
        if (!this.#carryOut(decoder.args)) {
          // The replica was not full, so the connection itself answers this command, after the replies before it.
          if (this.#waitsFor === "nothing") this.#waitsFor = "replies";
          return p;
        }
        p = decoder.position;
        if (!this.canUseFastPath && this.#steersNext) this.#endCommand();
        if (this.out.length > limits.outputFlushBytes) {
          this.sendReplies();
          // Many clients with long replies would add up to a long turn, so each sends one such piece in a turn.
          if (this.#waitsFor === "nothing" && p < end) this.#goOnSoon();
        }
        continue;
      }
      p = decoder.position;
      if (found === PARTIAL) {
        if (stop === end) return p;
        if (p === from) stop = end;
        else this.#goOnSoon();
        continue;
      }
      this.#reject({ isBroken: found === BROKEN, error: decoder.error });
      if (this.#steersNext) this.#endCommand();
    }
    return this.isClosing ? end : p;
  }

  #carryOut(args: Arguments): boolean {
    if (this.#text !== undefined) return this.#text.carryOut(args);
    return args.count === 0 || this.#port.dispatch(this, args);
  }

  /** CLIENT REPLY or CLIENT CACHING has said something about the next command. */
  get #steersNext(): boolean {
    return this.state.replyMode !== "on" || this.state.tracker?.isNextChosen === true;
  }

  /**
   * A command has ended: moves CLIENT REPLY SKIP on by one, and ends CLIENT CACHING. If that command answers later, the next one waits
   * for it.
   */
  #endCommand(): void {
    const { state, out } = this;
    if (!this.#steersNext) return;
    if (this.isWaiting) {
      this.waitForReplies();
      return;
    }
    const isChoice = state.transaction !== undefined || state.lastCommand.startsWith("client|");
    if (state.tracker !== undefined && !isChoice) state.tracker.isNextChosen = false;
    if (state.replyMode === "on" || state.replyMode === "off") return;
    state.replyMode = state.replyMode === "skip" ? "skipping" : "on";
    out.muted = state.replyMode === "skipping";
  }

  /** Answers an error of the decoder, after the replies to the commands before it. */
  #reject(fault: Fault): void {
    if (this.isWaiting) {
      this.#heldFault = fault;
      this.#waitsFor = "replies";
      return;
    }
    const { isBroken, error } = fault;
    // An error inside MULTI makes EXEC refuse the transaction, which would lack this command.
    if (this.state.transaction !== undefined) this.state.transaction.isBroken = true;
    if (this.#text === undefined) this.out.error(error);
    else if (error !== "") this.#text.error(error);
    if (!isBroken) return;
    this.server.stats.protocolErrors++;
    this.closeWhenSent();
  }

  #keep(buffer: Buffer, from: number, to: number): void {
    if (this.#input.keep(buffer, from, to)) this.count();
  }

  #workKept(): void {
    const { bytes, start, end } = this.#input.kept;
    const done = this.#work(bytes, start, end);
    if (done > start) this.#input.kept.drop(done - start);
  }

  /** All commands taken so far are answered: goes on with the error, the command or the close that waited for that. */
  #afterReplies(): void {
    if (this.#heldFault !== undefined) {
      const fault = this.#heldFault;
      this.#heldFault = undefined;
      this.#reject(fault);
      this.sendReplies();
    }
    if (this.isClosing) {
      this.#finish();
    } else if (this.#life === ENDING && this.#waitsFor === "nothing") {
      if (this.#input.kept.length > 0) this.#text?.endedWithinLine();
      this.#finish();
    } else if (this.#waitsFor === "replies") this.#goOnSoon();
  }

  #finish(): void {
    if (this.#life >= CLOSED) return;
    assert(!this.isWaiting, "a connection ends its stream only after its last reply");
    this.#become(CLOSED);
    this.#handOver();
    this.stream.end();
    this.stream.resume();
  }

  #goOnSoon(): void {
    this.#waitsFor = "turn";
    this.server.clock.nextTurn(() => this.#goOn());
  }

  #goOn(): void {
    // Since this call was planned, the connection has closed, or waits for something else.
    if (this.isGone || this.#waitsFor !== "turn") return;
    if (this.stream.unsentBytes > 0 && this.memory.waitingBytes > limits.outputHighWaterBytes) {
      this.#waitsFor = "client";
      return;
    }
    this.#waitsFor = "nothing";
    if (this.#input.kept.length > 0) this.#workKept();
    this.flush();
    if ((this.#waitsFor === "nothing" || this.#readsOn) && this.#life === OPEN) this.stream.resume();
  }
}

const noArguments: Arguments = new Arguments();
