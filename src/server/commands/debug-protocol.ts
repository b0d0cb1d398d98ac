import type { ReplyWriter } from "../../protocol/reply-writer.ts";

/** DEBUG PROTOCOL kind: writes an example of one reply type, for testing client libraries. */
export function writeExample(out: ReplyWriter, kind: string): void {
  const write = examples.get(kind);
  if (write === undefined) {
    out.error(
      `ERR Wrong protocol type name. Please use one of the following: ${[...examples.keys()].join("|")}`,
    );
  } else write(out);
}

const examples: ReadonlyMap<string, (out: ReplyWriter) => void> = new Map([
  ["string", (out) => out.bulkText("Hello World")],
  ["integer", (out) => out.integer(12_345)],
  ["double", (out) => out.doubleText("3.141")],
  ["bignum", writeBigNumber],
  ["null", (out) => out.null()],
  ["array", (out) => writeNumbers(out, () => out.array(3))],
  ["set", (out) => writeNumbers(out, () => out.set(3))],
  ["map", writeMap],
  ["attrib", writeAttribute],
  ["push", writePush],
  ["verbatim", (out) => out.verbatim("txt", "This is a verbatim\nstring")],
  ["true", (out) => out.boolean(true)],
  ["false", (out) => out.boolean(false)],
]);

function writeNumbers(out: ReplyWriter, begin: () => void): void {
  begin();
  for (let i = 0; i < 3; i++) out.integer(i);
}

function writeMap(out: ReplyWriter): void {
  out.map(3);
  for (let i = 0; i < 3; i++) {
    out.integer(i);
    out.boolean(i === 1);
  }
}

function writeBigNumber(out: ReplyWriter): void {
  const digits = "1234567999999999999999999999999999999";
  if (out.protocol === 2) out.bulkText(digits);
  else out.raw(Buffer.from(`(${digits}\r\n`));
}

/** An attribute precedes the reply that it describes. */
function writeAttribute(out: ReplyWriter): void {
  if (out.protocol === 3) {
    out.raw(Buffer.from("|1\r\n"));
    out.bulkText("key-popularity");
    out.array(2);
    out.bulkText("key:123");
    out.integer(90);
  }
  out.bulkText("Some real reply following the attribute");
}

/** A push message is not a reply, so a reply follows it. */
function writePush(out: ReplyWriter): void {
  if (out.protocol === 2) {
    out.error("ERR RESP2 is not supported by this command");
    return;
  }
  out.push(2);
  out.bulkText("server-cpu-usage");
  out.integer(42);
  out.bulkText("Some real reply following the push reply");
}
