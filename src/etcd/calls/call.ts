import type { Clock } from "../../platform/clock.ts";
import type { MessageName } from "../messages/schema.ts";
import type { Answers } from "./answers.ts";
import type { Client } from "./client.ts";
import type { Asker } from "./lane.ts";
import type { Pass } from "./pass.ts";
import type { EtcdError } from "./status.ts";

/**
 * One call of a client, by gRPC or through the gateway. As an Asker it can be given to a lane: the reply is the answer.
 *
 * Messages to the client are framed as in gRPC: a zero, the length in four bytes, then the message.
 */
export interface Call extends Asker {
  readonly client: Client;
  readonly pass: Pass;
  /** The client wants no answer from a member without a leader. */
  readonly needsLeader: boolean;
  /** Whether the call is answered, or the client has given it up. */
  readonly isOver: boolean;
  /** Sends framed messages, frames[from, to). `isLasting`: nobody changes them. Returns false if some wait for the client. */
  send(frames: Buffer, from: number, to: number, isLasting: boolean): boolean;
  /** Ends the call, behind what was sent. */
  end(): void;
  refused(error: EtcdError): void;
  /** Called when the client has taken everything that waited after a `send` that returned false. */
  onDrained: () => void;
  /** Called when the call is over, in whatever way. */
  onOver: () => void;
}

/** What the calls of a node share. */
export interface CallHost {
  readonly answers: Answers;
  /** Calls that do not end by themselves, which the node ends when it stops. */
  readonly longCalls: Set<Call>;
  /** Finds the method that a pass names, and notes the caller's rights there. Throws EtcdError if there is none, or the client may not use it. */
  admit(client: Client, pass: Pass, needsLeader: boolean): Method;
  /** Ends a call whose user has lost rights since it was admitted. */
  review(call: Call): void;
  readonly clock: Clock;
  /** Counts a call that is answered. `method` is undefined if it was not admitted. */
  answered(pass: Pass, method: Method | undefined, startMs: number, isFailed: boolean): void;
}

/** Takes the messages of a client that may send many. */
export interface Inbox {
  /** A message is bytes[from, to), which are valid until this returns. */
  message(bytes: Buffer, from: number, to: number): void;
  /** The client sends no more. */
  ended(): void;
}

export interface Method {
  readonly request: MessageName;
  readonly response: MessageName;
  /** The client may get many responses. */
  readonly isMany?: true;
  /** The answer may take as long as the client likes to wait. */
  readonly isLong?: true;
  /** A user needs no role for it. */
  readonly isForAllUsers?: true;
  /** Answers a request, bytes[from, to), which are valid until this returns. Absent: the client may send many. */
  readonly answer?: (call: Call, bytes: Buffer, from: number, to: number) => void;
  readonly open?: (call: Call) => Inbox;
}
