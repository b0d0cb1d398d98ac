import type { TlsTerms } from "./tls-port.ts";

/** Receives the events of a byte stream. */
export interface StreamHandler {
  /**
   * Bytes [0, length) of `buffer` arrived. All streams share the buffer, so the bytes are valid until this returns. Return
   * false to pause reading until `resume`.
   */
  received(buffer: Buffer, length: number): boolean;
  /** All bytes given to `write` are sent. Called after a `write` that left `unsentBytes`. */
  drained(): void;
  /** The peer has half-closed the connection: it sends no more data, but may still read. */
  ended(): void;
  /** The stream is closed, and no other call follows. `error` is undefined after an orderly close. */
  closed(error: Error | undefined): void;
}

export interface Stream {
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** The common name in the peer's certificate, if it presented one signed by a trusted CA. */
  readonly certifiedName?: string | undefined;
  /**
   * Sends bytes. True: they are sent or copied, and the caller may reuse the buffer. False: the stream keeps the buffer
   * until it is sent.
   */
  write(bytes: Buffer): boolean;
  /**
   * Sends several buffers in order, in one system call if possible. The result has the same meaning as for
   * `write`.
   */
  writeAll(parts: readonly Buffer[]): boolean;
  /** Bytes taken by `write` and not sent yet. */
  readonly unsentBytes: number;
  pause(): void;
  resume(): void;
  /** Sends what was written, then closes. */
  end(): void;
  /** Closes at once. */
  destroy(): void;
}

export interface Listener {
  /** The port; if 0 was asked for, the one that the system chose. */
  readonly port: number;
  /** Stops accepting connections. Existing connections stay open. */
  close(): Promise<void>;
}

export interface ListenOptions {
  readonly host: string;
  readonly port: number;
  /** TCP keep-alive probes after this much silence. */
  readonly keepAliveMs: number;
  /** If present, this is called for each new connection, and its result replaces `keepAliveMs`. */
  readonly currentKeepAliveMs?: () => number;
  /** The command-line flag that sets the address, for error messages; --listen if absent. */
  readonly flag?: string;
  /** TLS settings. If absent, the port only accepts plaintext connections. */
  readonly tls?: TlsTerms | undefined;
  /** ALPN protocol names in order of preference. If absent, no protocol is negotiated. */
  readonly protocols?: readonly string[];
  /** Replies to plaintext health checks on a port that requires TLS. */
  readonly answerProbe?: TlsTerms["answerProbe"];
  /** Returns the handler for a new stream. */
  accept(stream: Stream): StreamHandler;
}

export interface Net {
  /** Listens for connections. Rejects with KvorumError if the address is in use or not allowed. */
  listen(options: ListenOptions): Promise<Listener>;
}
