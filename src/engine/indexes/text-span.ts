import { copyRange } from "../../base/words.ts";
import { Span } from "../storage/trees/item.ts";

/** A span with its own buffer, for the bytes of a string that has one character per byte. */
export class TextSpan extends Span {
  /** Replaces the content with `offset` undefined bytes, followed by a text. */
  write(text: string, offset: number = 0): this {
    const length = offset + text.length;
    if (length > this.bytes.length) this.set(Buffer.allocUnsafeSlow(Math.max(length, bytesMin)), 0, 0);
    const { bytes } = this;
    if (text.length > loopBytesMax) bytes.write(text, offset, "latin1");
    else for (let i = 0; i < text.length; i++) bytes[offset + i] = text.charCodeAt(i);
    this.to = length;
    return this;
  }

  /** Replaces the content with a copy of another span. */
  copyFrom({ bytes, view, from, to }: Span): this {
    this.write("", to - from);
    copyRange(bytes, view, from, to, this.bytes, this.view, 0);
    return this;
  }
}

const bytesMin = 256;
/** The longest text that a loop copies faster than a native call. */
const loopBytesMax = 48;
