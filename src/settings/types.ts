import { type Address, formatAddress, parseAddress } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import { nodeIdPattern } from "../base/node-id.ts";
import { previousRelease } from "../engine/version.ts";
import { expandPath } from "../platform/disk/files.ts";
import { withoutCredentials } from "../platform/net/url-credentials.ts";
import { isS3, parseS3Location } from "../platform/s3/location.ts";
import { Invalid, type SettingType, type Syntax } from "./definition.ts";

export const int32Max: number = 2 ** 31 - 1;

/**
 * An integer from `min` to `max`. CONFIG SET accepts up to `configMax`, for settings where Redis has a higher
 * limit.
 */
export function integer(
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
  configMax: number = max,
): SettingType<number> {
  return {
    expected: `a whole number from ${min} to ${max}`,
    placeholder: "COUNT",
    parse(text, syntax) {
      const [digits, upper] =
        syntax === "start" ? [/^-?\d{1,16}$/, max] : [/^(?:0|-?[1-9]\d{0,18})$/, configMax];
      if (!digits.test(text)) return new Invalid("argument couldn't be parsed into an integer");
      const value = Number(text);
      if (value >= min && value <= upper) return value;
      return new Invalid(`argument must be between ${min} and ${upper} inclusive`);
    },
  };
}

/** An engine version at which a cluster can be held, or 0 for none. It may exceed the one that this release supports. */
export const engineVersionHold: SettingType<number> = {
  expected: `0, or an engine version from ${previousRelease.engineVersion} on (if the cluster is held lower, first remove the setting from all members while they run ${previousRelease.name})`,
  placeholder: "VERSION",
  parse(text, syntax) {
    return text === "0" ? 0 : integer(previousRelease.engineVersion).parse(text, syntax);
  },
};

/**
 * A duration that is written in seconds and stored in milliseconds. The parameters are those of `integer`, in
 * seconds.
 */
export function seconds(min: number, max: number, configMax: number = max): SettingType<number> {
  const count = integer(min, max, configMax);
  return {
    ...count,
    placeholder: "SECONDS",
    parse(text, syntax) {
      const value = count.parse(text, syntax);
      return value instanceof Invalid ? value : value * 1000;
    },
    format: (ms) => Math.ceil(ms / 1000),
  };
}

/** A size with an optional unit, as in Redis: 1k is 1000 bytes, 1kb is 1024. Startup also accepts fractions and KiB, MiB, GiB. */
export const bytes: SettingType<number> = {
  expected: "a number of bytes, such as 500mb or 2gb, or 0",
  placeholder: "BYTES",
  parse(text, syntax) {
    const match = sizePatterns[syntax].exec(text);
    if (match === null) return new Invalid("argument must be a memory value");
    const [, count, prefix = "", suffix = ""] = match;
    const exponent = ["", "k", "m", "g"].indexOf(prefix.toLowerCase());
    const value = Math.round(Number(count) * (suffix === "" ? 1000 : 1024) ** exponent);
    if (Number.isSafeInteger(value)) return value;
    return new Invalid(`argument must be at most ${Number.MAX_SAFE_INTEGER} bytes`);
  },
};

/**
 * Patterns that capture a size's number, unit prefix (k, m, g) and binary suffix. As in Redis, CONFIG treats
 * a missing number as 0.
 */
const sizePatterns: Readonly<Record<Syntax, RegExp>> = {
  start: /^(\d{1,16}(?:\.\d{1,3}(?= *[a-z]))?) *(?:b|([kmg])(b|ib?)?)?$/i,
  config: /^(\d{0,20})(?:b|([kmg])(b)?)?$/i,
};

/** A size in bytes, or a percentage. As in Redis, a percentage is stored as a negative number. */
export const bytesOrPercent: SettingType<number> = {
  expected: "a number of bytes, such as 500mb, or a share, such as 10%, or 0",
  placeholder: "BYTES",
  parse(text, syntax) {
    const percent = (syntax === "start" ? /^(\d{1,3})%$/ : /^(0|[1-9]\d{0,18})%$/).exec(text)?.[1];
    if (percent === undefined) {
      const value = bytes.parse(text, syntax);
      return value instanceof Invalid ? new Invalid("argument must be a memory or percent value") : value;
    }
    if (Number(percent) <= 100) return 0 - Number(percent);
    return new Invalid("percentage argument must be less or equal to 100");
  },
  format: (value) => (value < 0 ? `${-value}%` : String(value)),
};

/**
 * A case-insensitive enum of `choices`. `redisAliases` maps Redis' values to their closest equivalents;
 * CONFIG GET reports the first Redis value that maps to the current one.
 */
export function oneOf<const T extends string>(
  choices: readonly T[],
  redisAliases: Readonly<Record<string, NoInfer<T>>> = {},
): SettingType<T> {
  const synonyms = Object.entries(redisAliases);
  const values = new Map([...choices.map((word) => [word, word] as const), ...synonyms]);
  const format = (value: T, syntax: Syntax): string =>
    (syntax === "config" && synonyms.find(([, meaning]) => meaning === value)?.[0]) || value;
  const reason =
    values.size === 2
      ? `argument must be '${choices[0]}' or '${choices[1]}'`
      : `argument(s) must be one of the following: ${[...values.keys()].join(", ")}`;
  return {
    expected: `one of ${choices.join(", ")}`,
    placeholder: "MODE",
    parse: (text) => values.get(text.toLowerCase()) ?? new Invalid(reason),
    format,
  };
}

export const boolean: SettingType<boolean> = {
  expected: "true or false",
  parse(text) {
    if (/^(?:true|yes|on|1)$/i.test(text)) return true;
    return /^(?:false|no|off|0)$/i.test(text) ? false : new Invalid("argument must be 'yes' or 'no'");
  },
};

/** A boolean that is written as in Redis. Its flag takes a value, so that a default of yes can be turned off. */
export const yesOrNo: SettingType<boolean> = {
  expected: "yes or no",
  placeholder: "MODE",
  parse: (text, syntax) =>
    syntax === "start" || /^(?:yes|no)$/i.test(text)
      ? boolean.parse(text, syntax)
      : new Invalid("argument must be 'yes' or 'no'"),
  format: (value) => (value ? "yes" : "no"),
};

/** A password or a shared secret. */
export const secret: SettingType<string> = {
  expected: "text of at most 512 characters",
  placeholder: "SECRET",
  isText: true,
  parse(text, syntax) {
    const tooLong = new Invalid(`password exceeds the limit of ${limits.passwordBytesMax} bytes`);
    if (syntax === "start") return /^[^\0]{0,512}$/.test(text) ? text : tooLong;
    if (text.length > limits.passwordBytesMax) return tooLong;
    return decode(text, syntax) ?? new Invalid("a password must be UTF-8");
  },
  format: encode,
};

export function text(pattern: RegExp, expected: string): SettingType<string> {
  return textual(expected, "TEXT", (value) => (pattern.test(value) ? value : undefined));
}

const anyHttpUrl: SettingType<string> = text(
  /^(?:https?:\/\/\S{1,500})?$/,
  "a URL, such as http://127.0.0.1:4318",
);

/** An HTTP or HTTPS URL, or "" for none. It is output without its credentials. */
export const httpUrl: SettingType<string> = {
  ...anyHttpUrl,
  format: (url, syntax) => encode(withoutCredentials(url), syntax),
};

export const directory: SettingType<string> = textual("a directory", "DIR", parsePath);
export const file: SettingType<string> = textual("a file", "FILE", parsePath);

/** The permission bits of a file, in octal. */
export const fileMode: SettingType<number> = {
  expected: "permissions in octal, such as 770",
  placeholder: "OCTAL",
  isText: true,
  parse: (value) =>
    /^0*[0-7]{1,3}$/.test(value)
      ? Number.parseInt(value, 8)
      : new Invalid("argument couldn't be parsed as an octal number"),
  format: (mode) => mode.toString(8),
};

export const directoryOrBucket: SettingType<string> = textual(
  "a directory, or s3://BUCKET/FOLDER",
  "DIR",
  (value) => {
    // Another URL or a query would become the name of a folder, and its credentials would be logged with every backup.
    if (/^(?!s3:)\w{2,}:\/\/|^s3:.*\?/s.test(value)) return undefined;
    if (!isS3(value) || value.includes("\0")) return parsePath(value);
    return parseS3Location(value) === undefined ? undefined : value;
  },
);

/** A list of members, such as "n1=HOST:PORT,n2=HOST:PORT". `parseNodeList` returns its entries. */
export const nodeList: SettingType<string> = {
  ...textual("ID=HOST:PORT,ID=HOST:PORT,… with each id once, or nothing", "ID=HOST:PEERPORT,…", (value) =>
    parseNodeList(value) === undefined ? undefined : value,
  ),
  separator: ",",
  keySeparator: "=",
};

/** Returns the address of each member by id, or undefined if the list is invalid or repeats an id. Empty items are ignored. */
export function parseNodeList(list: string): ReadonlyMap<string, Address> | undefined {
  const nodes = new Map<string, Address>();
  for (const part of list.split(",").filter((item) => item.trim() !== "")) {
    const [id = "", ...rest] = part.trim().split("=");
    const parsed = parseAddress(rest.join("="));
    if (!nodeIdPattern.test(id) || parsed === undefined || nodes.has(id)) return undefined;
    nodes.set(id, parsed);
  }
  return nodes.size > 0 || list === "" ? nodes : undefined;
}

const addressExpected = "HOST:PORT, such as 127.0.0.1:6379 or [::1]:6379";

/** An address as HOST:PORT. A port alone means 127.0.0.1:PORT. */
export const address: SettingType<Address> = {
  expected: addressExpected,
  placeholder: "HOST:PORT",
  parse: (value) => parseAddressOrPort(value) ?? new Invalid(`argument must be ${addressExpected}`),
  format: (value) => formatAddress(value),
};

/** An address as HOST:PORT, or "" for none. */
export const optionalAddress: SettingType<Address | ""> = optional(parseAddress);

/** An address as HOST:PORT, or "" for none. A port alone means 127.0.0.1:PORT. */
export const optionalAddressOrPort: SettingType<Address | ""> = optional(parseAddressOrPort);

function optional(parse: (value: string) => Address | undefined): SettingType<Address | ""> {
  return {
    expected: `${addressExpected}, or nothing`,
    placeholder: "HOST:PORT",
    parse: (value) =>
      value === "" ? "" : (parse(value) ?? new Invalid(`argument must be ${addressExpected}`)),
    format: (value) => value && formatAddress(value),
  };
}

function parseAddressOrPort(value: string): Address | undefined {
  return parseAddress(/^\d+$/.test(value) ? `127.0.0.1:${value}` : value);
}

function parsePath(value: string): string | undefined {
  return value.includes("\0") ? undefined : expandPath(value);
}

/** A type whose values are Unicode strings. `parse` returns undefined for an invalid one. */
function textual(
  expected: string,
  placeholder: string,
  parse: (value: string) => string | undefined,
): SettingType<string> {
  return {
    expected,
    placeholder,
    isText: true,
    parse(written, syntax) {
      const value = decode(written, syntax);
      return (value === undefined ? undefined : parse(value)) ?? new Invalid(`argument must be ${expected}`);
    },
    format: encode,
  };
}

/** Decodes the bytes of a CONFIG argument as UTF-8. Returns undefined if they are not valid UTF-8. */
function decode(written: string, syntax: Syntax): string | undefined {
  if (syntax === "start") return written;
  const value = Buffer.from(written, "latin1").toString();
  return encode(value, syntax) === written ? value : undefined;
}

function encode(value: string, syntax: Syntax): string {
  return syntax === "start" ? value : Buffer.from(value).toString("latin1");
}
