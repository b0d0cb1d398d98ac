import { limits } from "../../base/limits.ts";
import { decodeHuffman, HpackError } from "./huffman.ts";

/** Receives the decoded fields of a header block, in order. */
export interface Fields {
  field(name: string, value: string): void;
}

/**
 * Decodes HPACK header blocks (RFC 7541). Fields can refer to table entries by index: 1 to 61 are the static
 * table, and the per-connection dynamic table follows, with its newest entry at 62.
 */
export class HpackDecoder {
  /** The dynamic table, oldest entry first. Entries before `#head` have been evicted. */
  #names: string[] = [];
  #values: string[] = [];
  #head = 0;
  #tableBytes = 0;
  #tableBytesMax = tableBytesMax;

  #bytes: Buffer = none;
  #at = 0;
  #end = 0;

  /** Decodes the complete header block in bytes[from, to). Throws `HpackError`. */
  decode(bytes: Buffer, from: number, to: number, fields: Fields): void {
    this.#bytes = bytes;
    this.#at = from;
    this.#end = to;
    let listBytes = 0;
    while (this.#at < this.#end) {
      const first = bytes[this.#at]!;
      if ((first & 0xe0) === 0x20) {
        this.#resize(this.#number(0x1f));
        continue;
      }
      let name: string;
      let value: string;
      if (first >= 0x80) {
        const tableIndex = this.#number(0x7f);
        if (tableIndex === 0) throw new HpackError(unknownFieldMessage);
        name = this.#nameAt(tableIndex);
        value = this.#valueAt(tableIndex);
      } else {
        const isIndexed = first >= 0x40;
        const tableIndex = this.#number(isIndexed ? 0x3f : 0x0f);
        name = tableIndex === 0 ? this.#text() : this.#nameAt(tableIndex);
        value = this.#text();
        if (isIndexed) this.#keep(name, value);
      }
      // Limit the decoded size, since a single input byte can refer to a 4 KiB table entry.
      listBytes += sizeOf(name, value);
      if (listBytes > limits.http2HeaderBytesMax) throw new HpackError("a header that is too long");
      fields.field(name, value);
    }
  }

  #nameAt(hpackIndex: number): string {
    return hpackIndex <= staticNames.length
      ? staticNames[hpackIndex - 1]!
      : this.#names[this.#dynamicIndex(hpackIndex)]!;
  }

  #valueAt(hpackIndex: number): string {
    return hpackIndex <= staticNames.length
      ? staticValues[hpackIndex - 1]!
      : this.#values[this.#dynamicIndex(hpackIndex)]!;
  }

  #dynamicIndex(hpackIndex: number): number {
    const index = this.#names.length - (hpackIndex - staticNames.length);
    if (index < this.#head) throw new HpackError(unknownFieldMessage);
    return index;
  }

  #keep(name: string, value: string): void {
    this.#names.push(name);
    this.#values.push(value);
    this.#tableBytes += sizeOf(name, value);
    this.#evict();
  }

  #resize(bytes: number): void {
    if (bytes > tableBytesMax) throw new HpackError("a table that is larger than allowed");
    this.#tableBytesMax = bytes;
    this.#evict();
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableBytesMax) {
      this.#tableBytes -= sizeOf(this.#names[this.#head]!, this.#values[this.#head]!);
      this.#head++;
    }
    if (this.#head < 64 || this.#head * 2 < this.#names.length) return;
    this.#names = this.#names.slice(this.#head);
    this.#values = this.#values.slice(this.#head);
    this.#head = 0;
  }

  /** Decodes an HPACK integer whose prefix is the bits of the current byte selected by `mask`. */
  #number(mask: number): number {
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw new HpackError("a number that is too large");
  }

  #text(): string {
    const isHuffman = (this.#bytes[this.#at]! & 0x80) !== 0;
    const length = this.#number(0x7f);
    const from = this.#at;
    this.#at += length;
    if (this.#at > this.#end) throw new HpackError("a string extends past the end of its header block");
    return isHuffman
      ? decodeHuffman(this.#bytes, from, this.#at)
      : this.#bytes.toString("latin1", from, this.#at);
  }

  #byte(): number {
    if (this.#at >= this.#end) throw new HpackError("a header that ends within a field");
    return this.#bytes[this.#at++]!;
  }
}

/** The size of a table entry as defined in RFC 7541, section 4.1. */
function sizeOf(name: string, value: string): number {
  return name.length + value.length + 32;
}

const unknownFieldMessage = "a field that is not in the table";
const none: Buffer = Buffer.alloc(0);
/** The default size of the dynamic table (SETTINGS_HEADER_TABLE_SIZE). */
export const tableBytesMax = 4096;

/** The static table (RFC 7541, appendix A): names, some with a value. */
const staticFields: readonly (readonly [name: string, value: string])[] = [
  ":authority|:method GET|:method POST|:path /|:path /index.html|:scheme http|:scheme https|:status 200",
  ":status 204|:status 206|:status 304|:status 400|:status 404|:status 500|accept-charset",
  "accept-encoding gzip, deflate|accept-language|accept-ranges|accept|access-control-allow-origin|age|allow",
  "authorization|cache-control|content-disposition|content-encoding|content-language|content-length",
  "content-location|content-range|content-type|cookie|date|etag|expect|expires|from|host|if-match",
  "if-modified-since|if-none-match|if-range|if-unmodified-since|last-modified|link|location|max-forwards",
  "proxy-authenticate|proxy-authorization|range|referer|refresh|retry-after|server|set-cookie",
  "strict-transport-security|transfer-encoding|user-agent|vary|via|www-authenticate",
].flatMap((line) =>
  line.split("|").map((field) => {
    const [name, ...value] = field.split(" ");
    return [name!, value.join(" ")] as const;
  }),
);
const staticNames: readonly string[] = staticFields.map(([name]) => name);
const staticValues: readonly string[] = staticFields.map(([, value]) => value);
