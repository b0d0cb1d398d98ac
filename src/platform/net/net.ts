import type { Arrivals } from "./arrivals.ts";
import type { TlsPortOptions } from "./tls-port.ts";

/** The state of an HTTP connection: before its first request, between two requests, or undefined during one. */
export type Idleness = "unused" | "keepAlive" | undefined;

/** Receives the events of a byte stream. */
export interface StreamHandler {
  /**
   * Called with new data in buffer[0, length). All streams share the buffer, so the data is valid only during
   * the call. Return false to pause reading until `resume` is called.
   */
  received(buffer: Buffer, length: number): boolean;
  /**
   * Called when all buffered output has been sent, after a `write` that could not send everything
   * immediately.
   */
  drained(): void;
  /** The peer has half-closed the connection: it sends no more data, but may still read. */
  ended(): void;
  /** The stream is closed, and no other call follows. `error` is undefined after an orderly close. */
  closed(error: Error | undefined): void;
  /** Set for an idle HTTP connection, which may be closed if the process runs out of file descriptors. */
  readonly idleness?: Idleness;
}

export interface Stream {
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** Set for a Unix domain socket. Both addresses are then "PATH:0", as in Redis. */
  readonly socketPath?: string | undefined;
  /** The common name in the peer's certificate, if it presented one signed by a trusted CA. */
  readonly certifiedName?: string | undefined;
  /** Set for an in-process client that cannot follow MOVED. Its commands are always forwarded to other shards. */
  readonly ignoresRedirects?: boolean;
  /** Set for an in-process client that asks each member itself. Its CLIENT commands cover no other member. */
  readonly addressesOneMember?: boolean;
  /** Set for an in-process client that polls. The command logs omit its ordinary reads, which would displace other entries. */
  readonly isPolling?: boolean;
  /**
   * Sends bytes. Returns true if they were sent or copied, so the caller may reuse the buffer. Returns false
   * if the stream holds on to the buffer until it is sent.
   */
  write(bytes: Buffer): boolean;
  /**
   * Sends several buffers in order, in one system call if possible. The result has the same meaning as for
   * `write`.
   */
  writeAll(parts: readonly Buffer[]): boolean;
  /** Number of bytes passed to `write` that have not been sent yet. */
  readonly unsentBytes: number;
  pause(): void;
  resume(): void;
  /** Flushes buffered output, then closes the stream. */
  end(): void;
  /** Closes the stream immediately, discarding unsent output. */
  destroy(): void;
}

export interface Listener {
  /** The bound port. If port 0 was requested, this is the port that the system assigned. */
  readonly port: number;
  /** Stops accepting connections. Existing connections stay open. */
  close(): Promise<void>;
  /**
   * Like `close`, but first accepts the connections that the kernel has established, and waits for their TLS handshakes.
   * `close` resets them, and a proxy cannot know that their requests were not executed.
   */
  drain?(): Promise<void>;
}

export interface ListenOptions {
  readonly host: string;
  readonly port: number;
  /** Whether the IPv6 wildcard address excludes IPv4 connections, so that another listener can accept them. */
  readonly isIpv6Only?: boolean;
  /** Idle time before TCP keepalive probes start; 0 disables them. */
  readonly keepAliveMs: number;
  /** If present, this is called for each new connection, and its result replaces `keepAliveMs`. */
  readonly currentKeepAliveMs?: () => number;
  /** The command-line flag that sets the address, for error messages; --listen if absent. */
  readonly flag?: string;
  /** TLS settings. If absent, the port only accepts plaintext connections. */
  readonly tls?: TlsPortOptions | undefined;
  /** The ALPN protocol names of an HTTP port, in order of preference. Absent for other ports. */
  readonly protocols?: readonly string[];
  /** Whether plaintext connections are accepted even if the other ports require TLS. */
  readonly allowsPlain?: boolean;
  /** Whether the service has an address for plaintext, so that its other addresses make no exception for local clients. */
  readonly hasPlainAddress?: boolean;
  /** Replies to plaintext health checks on a port that requires TLS. */
  readonly answerProbe?: TlsPortOptions["answerProbe"];
  /** Returns the handler for a new stream. */
  accept(stream: Stream): StreamHandler;
  /** Returns the error to send to a connection that exceeds the open file limit. If absent, it is closed without one. */
  readonly refuse?: () => string;
  /** Set for the peer port, which may use some of the reserved file descriptors. */
  readonly isForMembers?: boolean;
}

export interface UnixListenOptions extends Pick<ListenOptions, "accept" | "refuse"> {
  readonly path: string;
  /** The permission bits of the socket file; 0 leaves them to the umask. */
  readonly mode: number;
}

export interface Net {
  /** Lets servers delay work while connections are arriving. Absent if those are accepted immediately. */
  readonly arrivals?: Pick<Arrivals, "delay" | "isDelaying"> | undefined;
  /** Listens for connections. Rejects with KvorumError if the address is in use or not allowed. */
  listen(options: ListenOptions): Promise<Listener>;
  /**
   * Listens on a Unix domain socket, without TLS. Replaces a stale socket file, and removes the file on close.
   * Rejects with KvorumError if the path is in use or not allowed.
   */
  listenUnix?: ((options: UnixListenOptions) => Promise<Pick<Listener, "close">>) | undefined;
}
