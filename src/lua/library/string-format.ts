import { spend, spendBytes, spendReduced } from "../budget.ts";
import { badArgument, chargeForString, fail } from "../error.ts";
import { formatFixed, formatGeneral, formatScientific } from "../numbers/format.ts";
import { StringBuilder } from "../string-builder.ts";
import type { Value } from "../value.ts";
import { numberAt, textAt } from "./arguments.ts";

const directive = /%([-+ #0]*)(\d*)(?:\.(\d*))?(.?)/gs;

/** Implements Lua's `string.format`. */
export function format(...args: Value[]): string {
  const wanted = textAt(args, 0, "format");
  chargeForString(wanted.length);
  let index = 0;
  const text = new StringBuilder();
  text.addReplaced(wanted, directive, ([whole, flags = "", width = "", precision, type = ""]) => {
    spend(150);
    if (whole === "%%") return "%";
    if (++index >= args.length) badArgument(index + 1, "format", "no value");
    if (flags.length > 5) fail("invalid format (repeated flags)");
    if (width.length > 2 || (precision?.length ?? 0) > 2)
      fail("invalid format (width or precision too long)");
    const value = args[index];
    // The two most common directives need no padding and no conversion to a BigInt.
    const isPlain = whole === "%s" || (whole === "%d" && Number.isSafeInteger(value));
    spendReduced(isPlain ? 50 : 500 + 10 * Number(width), 500 + 10 * Number(width));
    if (isPlain) return type === "s" ? textPiece(args, index, undefined) : String(value);
    if (!/[cdiouxXeEfgGqs]/.test(type)) fail(`invalid option '%${type}' to 'format'`);
    if (type === "q") return addQuoted(text, textAt(args, index, "format"));
    const digits = precision === undefined ? undefined : Number(precision);
    const piece =
      type === "s"
        ? textPiece(args, index, digits)
        : numberPiece(type, numberAt(args, index, "format"), flags, digits);
    const takesZeros = type !== "s" && type !== "c" && (digits === undefined || /[eEfgG]/.test(type));
    return padded(piece, Number(width), flags, takesZeros);
  });
  return text.finish();
}

function textPiece(args: readonly Value[], index: number, digits: number | undefined): string {
  const text = textAt(args, index, "format");
  // As in Lua, a string of 100 bytes or more without a precision is copied whole. Others end at the first NUL
  // byte, like C strings.
  spendBytes(text.length);
  if (digits === undefined && text.length >= 100) return text;
  const end = text.indexOf("\0");
  return (end < 0 ? text : text.slice(0, end)).slice(0, digits);
}

function padded(piece: string, width: number, flags: string, takesZeros: boolean): string {
  if (piece.length >= width) return piece;
  if (flags.includes("-")) return piece.padEnd(width);
  if (!flags.includes("0") || !takesZeros || /inf|nan/i.test(piece)) return piece.padStart(width);
  const sign = /^[-+ ]?(?:0x)?/i.exec(piece)![0];
  return sign + piece.slice(sign.length).padStart(width - sign.length, "0");
}

function numberPiece(type: string, number: number, flags: string, digits: number | undefined): string {
  // A NUL byte would terminate the C string, so `%c` with 0 produces nothing.
  if (type === "c") return (number & 255) === 0 ? "" : String.fromCharCode(number & 255);
  const plus = flags.includes("+") ? "+" : flags.includes(" ") ? " " : "";
  if (/[eEfgG]/.test(type)) {
    const text = writeDouble(type.toLowerCase(), number, digits ?? 6, flags.includes("#"));
    return (text[0] === "-" ? "" : plus) + (type < "a" ? text.toUpperCase() : text);
  }
  const whole = Math.abs(number) < 2 ** 63 ? BigInt(Math.trunc(number)) : -(2n ** 63n);
  if (type === "d" || type === "i") {
    const text = String(whole < 0n ? -whole : whole).padStart(digits ?? 1, "0");
    return (whole < 0n ? "-" : plus) + text;
  }
  const text = BigInt.asUintN(64, whole).toString(type === "o" ? 8 : type === "u" ? 10 : 16);
  const padding = text.padStart(digits ?? 1, "0");
  if (type === "o") return flags.includes("#") && padding[0] !== "0" ? `0${padding}` : padding;
  const prefixed = flags.includes("#") && type !== "u" && whole !== 0n ? `0x${padding}` : padding;
  return type === "X" ? prefixed.toUpperCase() : prefixed;
}

function writeDouble(type: string, number: number, digits: number, keepsZeros: boolean): string {
  if (type === "g") return formatGeneral(number, digits, keepsZeros);
  const text = type === "e" ? formatScientific(number, digits) : formatFixed(number, digits);
  return keepsZeros && digits === 0 ? text.replace(/(?=e|$)/, ".") : text;
}

const escapes: ReadonlyMap<string, string> = new Map([
  ["\r", "\\r"],
  ["\0", "\\000"],
]);

const needsEscape = /["\\\n\r\0]/g;

/**
 * Implements `%q`: appends `text` as a quoted Lua literal, except for the closing quote, which it returns.
 */
function addQuoted(result: StringBuilder, text: string): string {
  spend(2 * text.length);
  result.add('"');
  result.addReplaced(text, needsEscape, escaped);
  return '"';
}

function escaped([character]: RegExpExecArray): string {
  spend(100);
  return escapes.get(character) ?? `\\${character}`;
}
