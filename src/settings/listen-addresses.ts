import {
  type Address,
  eachAddress,
  formatAddress,
  isWildcardHost,
  type ListenAddress,
  widestAddress,
} from "../base/address.ts";
import { Invalid, type SettingType } from "./definition.ts";
import { optionalAddress, optionalAddressOrPort } from "./types.ts";

const plainPrefix = "http://";

/** Comma-separated addresses, or "" for none. */
export const peerAddresses: SettingType<ListenAddress | ""> = listOf((text) =>
  optionalAddress.parse(text, "start"),
);

/** Like `peerAddresses`. A port alone means 127.0.0.1:PORT, and an address with the prefix http:// needs no TLS. */
export const httpAddresses: SettingType<ListenAddress | ""> = listOf((text) => {
  if (!text.startsWith(plainPrefix)) return optionalAddressOrPort.parse(text, "start");
  const address = optionalAddress.parse(text.slice(plainPrefix.length), "start");
  return isAddress(address) ? { ...address, allowsPlain: true } : address;
});

export function formatListenAddress(address: ListenAddress): string {
  return eachAddress(address)
    .map((each) => (each.allowsPlain ? plainPrefix : "") + formatAddress(each))
    .join(",");
}

function listOf(parseOne: (text: string) => ListenAddress | "" | Invalid): SettingType<ListenAddress | ""> {
  const { expected } = optionalAddress;
  return {
    expected,
    placeholder: "HOST:PORT,…",
    separator: ",",
    parse(text) {
      if (text === "") return "";
      const addresses = text.split(",").map((part) => parseOne(part.trim()));
      return addresses.every(isAddress) ? combine(addresses) : new Invalid(`argument must be ${expected}`);
    },
    format: (value) => value && formatListenAddress(value),
  };
}

function isAddress(value: ListenAddress | "" | Invalid): value is ListenAddress {
  return value !== "" && !(value instanceof Invalid);
}

/** Makes the most widely reachable address the main one, so that checking it for exposure covers the others. */
function combine(addresses: readonly ListenAddress[]): ListenAddress {
  let distinct: ListenAddress[] = [];
  for (const next of addresses)
    if (!distinct.some((kept) => covers(kept, next)))
      distinct = [...distinct.filter((kept) => !covers(next, kept)), next];
  const main = widestAddress(distinct);
  const others = distinct.filter((address) => address !== main);
  return others.length === 0 ? main : { ...main, others };
}

/** Whether a listener on `a` receives the connections to `b`, in which case the system would not bind both. */
function covers(a: Address, b: Address): boolean {
  const hasFamily = a.host.includes(":") || !b.host.includes(":");
  return a.port === b.port && (a.host === b.host || (isWildcardHost(a.host) && hasFamily));
}
