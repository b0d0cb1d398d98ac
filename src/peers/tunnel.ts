import type { Address } from "../base/address.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";
import { HandshakeConnection } from "./greeting.ts";
import type { Hello } from "./hello.ts";
import type { AskParts } from "./requests.ts";

/** Takes over a stream whose other end has proven that it is a member of this cluster. */
export type TunnelAcceptor = (stream: Stream, theirs: Hello) => StreamHandler;

/** Exactly one of these is called, unless the attempt is canceled. */
export interface TunnelHandlers {
  readonly opened: TunnelAcceptor;
  readonly failed: (reason: string) => void;
}

/** The idle time before TCP keepalive probes start. A tunnel has no heartbeats of its own. */
const keepAliveMs = 10_000;

/** Connects to the peer port of a member of any shard. Returns a function that cancels the attempt. */
export function openTunnel(
  address: Address,
  { opened, failed }: TunnelHandlers,
  parts: AskParts,
): () => void {
  const handshake: HandshakeConnection = new HandshakeConnection("dialer", {
    ...parts,
    authorize: ({ id, cluster }) =>
      cluster === parts.own.cluster ? undefined : `${id} belongs to another cluster than ${parts.own.id}`,
    opened: (stream, theirs) => opened(stream, theirs),
    failed: ({ reason }) => failed(reason),
  });
  handshake.use(parts.dialer.connect({ ...address, keepAliveMs, handler: handshake }));
  return () => handshake.cancel();
}
