import type { Clock } from "../../platform/clock.ts";
import type { MessageName } from "../messages/schema.ts";
import type { ResponseEncoder } from "./answers.ts";
import type { Client } from "./client.ts";
import type { CallCredentials } from "./credentials.ts";
import type { CallDeadlines } from "./deadlines.ts";
import type { ReplyReceiver } from "./lane.ts";
import type { EtcdError } from "./status.ts";

/**
 * One client call, over gRPC or the JSON gateway. It is a `ReplyReceiver`, so the store's reply can become
 * its response directly.
 *
 * Messages to the client are framed as in gRPC: a zero byte, a four-byte length, then the message.
 */
export interface Call extends ReplyReceiver {
  readonly client: Client;
  readonly pass: CallCredentials;
  /** Whether the client requires the member to have a leader. */
  readonly needsLeader: boolean;
  /** Whether the call has finished or the client has canceled it. */
  readonly isOver: boolean;
  /**
   * Sends the framed messages in frames[from, to). `isImmutable` promises that the bytes will not change.
   * Returns false if output is buffered for the client.
   */
  send(frames: Buffer, from: number, to: number, isImmutable: boolean): boolean;
  /** Like `send`, for immutable messages of a response stream that are already in the call's format, gRPC or JSON. */
  sendRaw(buffers: readonly Buffer[]): boolean;
  /** Ends the call after the messages sent so far. */
  end(): void;
  refused(error: EtcdError): void;
  /** Called when the client has read all buffered output, after `send` returned false. */
  onDrained: () => void;
  /** Called when the call ends for any reason. */
  onOver: () => void;
}

/** The node-wide services that all calls share. */
export interface CallHost {
  readonly answers: ResponseEncoder;
  /** The open streaming and blocking calls. The node ends them at shutdown. */
  readonly longCalls: Set<Call>;
  readonly deadlines: CallDeadlines;
  /**
   * Returns the method named by `pass.path`, and stores the caller's permissions in `pass.permissions`. Throws
   * EtcdError if the method is unknown or not allowed.
   */
  admit(client: Client, pass: CallCredentials, needsLeader: boolean): Method;
  /** Rechecks a call's permissions, and ends the call if its user has lost any since it was admitted. */
  review(call: Call): void;
  readonly clock: Clock;
  /** The maximum size of a gRPC message. */
  readonly messageBytesMax: number;
  /** Records a finished call and its status code in the metrics. `method` is undefined if the call was not admitted. */
  answered(pass: CallCredentials, method: Method | undefined, startMs: number, code: number): void;
  readonly stats: { receivedBytes: number; sentBytes: number };
}

/** Receives the messages of a client-streaming call. */
export interface RequestStream {
  /** Handles the message in bytes[from, to), which are valid only until this returns. */
  message(bytes: Buffer, from: number, to: number): void;
  /** Called when the client has closed its side of the stream. */
  ended(): void;
}

export interface Method {
  readonly request: MessageName;
  readonly response: MessageName;
  /** Whether the method streams responses. */
  readonly streamsResponses?: true;
  /** Whether the method may block for as long as the client waits. */
  readonly isLong?: true;
  /** Whether any user may call the method, regardless of role. */
  readonly isForAllUsers?: true;
  /** Throws if the request in bytes[from, to) exceeds a limit. `answer` checks this too. */
  readonly checkLimits?: (call: Call, bytes: Buffer, from: number, to: number) => void;
  /**
   * Handles the request in bytes[from, to), which are valid only until this returns. Absent for
   * client-streaming methods, which have `open`.
   */
  readonly answer?: (call: Call, bytes: Buffer, from: number, to: number) => void;
  readonly open?: (call: Call) => RequestStream;
}
