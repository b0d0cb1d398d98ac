import { StreamId } from "../../base/stream-id.ts";
import { EntryText } from "../structures/streams/block.ts";
import { EntryWalk } from "../structures/streams/entry-walk.ts";
import { rowBytesOf } from "../structures/streams/size.ts";
import { Stream } from "../structures/streams/stream.ts";
import { objectTypes } from "./digest.ts";
import { StreamEncoder } from "./stream-encoder.ts";
import type { ValueType } from "./value-type.ts";

export const streamType: ValueType = {
  name: "stream",
  contiguous: undefined,
  tree: { nodeBytes: rowBytesOf },
  text: "none",
  encoding: () => "stream",
  digest(digest, keyspace, handle) {
    digest.mixNumber(objectTypes.stream);
    digested.openRecord(keyspace, handle);
    for (let isFound = walk.seek(digested, leastId); isFound; isFound = walk.next()) {
      digest.mixText(String(walk.id).replace("-", "."));
      for (let left = walk.block.fields; left > 0; left--) {
        walk.block.readField(text);
        digest.mixSpan(text);
        walk.block.readValue(text);
        digest.mixSpan(text);
      }
    }
  },
  openRdb(keyspace, handle, wallAheadMs) {
    const stream = new Stream();
    stream.openRecord(keyspace, handle);
    let encoder: StreamEncoder | undefined;
    // Creating the encoder uses scratch objects of the stream commands, one of which may be running now.
    const open = (): StreamEncoder => (encoder ??= new StreamEncoder(stream, wallAheadMs));
    return {
      get version() {
        return open().version;
      },
      write: (writer) => open().write(writer.beginEncoded(open().type)),
    };
  },
};

const digested = new Stream();
const walk = new EntryWalk();
const leastId = new StreamId();
const text = new EntryText();
