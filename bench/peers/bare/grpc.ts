import type { Socket } from "node:net";
import { frame, frameReader } from "./frames.ts";
import type { Apply, Submit } from "./replication.ts";
import type { Reader } from "./sockets.ts";
import type { Store } from "./store.ts";

const [data, headers] = [0, 1];
const [endStream, endHeaders] = [1, 4];
const prefaceBytes = 24;
const prefixBytes = 5;
const response = [
  frame(headers, endHeaders, 0, Buffer.from([0x88])),
  frame(data, 0, 0, Buffer.alloc(prefixBytes)),
  frame(headers, endHeaders | endStream, 0, Buffer.from("\x00\x0bgrpc-status\x010", "latin1")),
];

/** Treats every DATA frame as a whole `PutRequest`, and replies with an empty message. It decodes no headers. */
export function grpcReader(socket: Socket, submit: Submit): Reader {
  return frameReader(prefaceBytes, (type, stream, payload) => {
    if (type !== data) return;
    submit(Buffer.from(payload), () => {
      for (const part of response) part.writeUInt32BE(stream, 5);
      socket.write(Buffer.concat(response));
    });
  });
}

/** Returns a function that executes a sequence of puts, each with a key of under 128 bytes and a value. */
export function grpcApply(store: Store): Apply {
  return (writes) => {
    for (let at = 0; at < writes.length;) {
      const keyAt = at + prefixBytes + 2;
      const keyEnd = keyAt + writes[keyAt - 1]!;
      // Skip the value's tag and its length, a varint.
      let valueAt = keyEnd + 2;
      while (writes[valueAt - 1]! >= 0x80) valueAt++;
      at += prefixBytes + writes.readUInt32BE(at + 1);
      store.set(writes, keyAt, keyEnd, valueAt, at);
    }
  };
}
