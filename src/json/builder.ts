import { copyBytes } from "../base/words.ts";
import { ByteOutput } from "./byte-output.ts";
import { endOf, type Form, forms, headerBytesOf, shortBytesMax, tags } from "./node.ts";

/** Writes nodes (node.ts) one after another. Each method that writes a whole node returns its offset. */
export class Builder extends ByteOutput {
  /** A command holds its arguments here, and the values that it derives from them. Each can fill a document. */
  protected check(length: number): void {
    this.meter.checkDocument(length / 2);
  }

  /** Copies the node at `at`. */
  node(source: Buffer, at: number): number {
    const end = endOf(source, at);
    this.meter.spend(end - at);
    return this.copy(source, at, end);
  }

  literal(value: boolean | null): number {
    this.byte(value === null ? tags.null : value ? tags.true : tags.false);
    return this.length - 1;
  }

  /** Writes a number, given as its canonical text. */
  number(text: string, isInteger: boolean): number {
    const at = this.length;
    this.byte((isInteger ? tags.integer : tags.double) + text.length);
    this.latin1(text);
    return at;
  }

  /** Writes a string, given as valid UTF-8 with one character per byte. */
  string(text: string): number {
    let form: Form = forms.plainString;
    for (let i = 0; i < text.length; i++) if (needsEscape(text.charCodeAt(i))) form = forms.escapedString;
    const at = this.header(form, text.length, 0);
    this.latin1(text);
    return at;
  }

  /** Writes the header for a payload of `size` bytes. `count` is the number of elements or members. */
  header(form: Form, size: number, count: number): number {
    const at = this.extend(headerBytesOf(form, size));
    writeHeader(this.bytes, at, form, size, count);
    return at;
  }

  /** Begins a node of unknown size. The caller writes its payload, and passes the result to `end`. */
  begin(form: Form): number {
    return this.extend(headerBytesOf(form, Number.POSITIVE_INFINITY));
  }

  /** Completes a node. A short payload is moved, because `begin` left space for the long header. */
  end(at: number, form: Form, count: number): number {
    const payload = at + headerBytesOf(form, Number.POSITIVE_INFINITY);
    const size = this.length - payload;
    if (size <= shortBytesMax) {
      const moved = at + headerBytesOf(form, size);
      copyBytes(this.bytes, payload, this.length, this.bytes, moved);
      this.length = moved + size;
      this.meter.spend(size >> 1);
    }
    writeHeader(this.bytes, at, form, size, count);
    return at;
  }
}

/** Whether JSON text must escape this byte of a string. */
export function needsEscape(byte: number): boolean {
  return byte < 0x20 || byte === 0x22 || byte === 0x5c;
}

function writeHeader(bytes: Buffer, at: number, form: Form, size: number, count: number): void {
  const length = headerBytesOf(form, size);
  bytes[at] = length === 1 ? size : (length === 2 ? tags.short : tags.long) + form;
  for (let i = 1; i < length; i++) bytes[at + i] = i < 5 ? size >>> (8 * (i - 1)) : count >>> (8 * (i - 5));
}
