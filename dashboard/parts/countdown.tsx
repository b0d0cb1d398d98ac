import { useEffect, useState } from "preact/hooks";
import { duration } from "./format.ts";

const tickMs = 1_000;
/** `setTimeout` fires at once for a delay beyond 2^31 ms. */
const delayMsMax = 2 ** 31 - 1;

/** Converts a reply to PTTL to a time by the browser's clock, which need not agree with the cluster's. */
export function expiryOf(pttl: unknown): number | undefined {
  return typeof pttl === "number" && pttl >= 0 ? Date.now() + pttl : undefined;
}

interface CountdownProps {
  readonly expiresAtMs: number | undefined;
  /** Formats the remaining time. */
  readonly format?: (remaining: string) => string;
}

/** Shows a TTL that counts down, and then "Expired". Shows nothing if there is no TTL. */
export function Countdown({ expiresAtMs, format = (remaining) => remaining }: CountdownProps) {
  const textNow = (): string => {
    if (expiresAtMs === undefined) return "";
    const seconds = Math.ceil((expiresAtMs - Date.now()) / 1_000);
    return seconds > 0 ? format(duration(1_000 * seconds)) : "Expired";
  };
  // A tick renders the component only if the text has changed, since a list can have thousands of them.
  const [, setText] = useState(textNow);
  useEffect(() => {
    if (expiresAtMs === undefined) return undefined;
    const timer = setInterval(() => setText(textNow()), tickMs);
    return () => clearInterval(timer);
  }, [expiresAtMs]);
  return <>{textNow()}</>;
}

/** Calls `reload` after the earliest of these times, because another client may have extended a TTL. */
export function useExpiry(times: readonly (number | undefined)[], reload: () => void): void {
  const earliest = times.reduce<number>((min, time) => Math.min(min, time ?? min), Number.POSITIVE_INFINITY);
  useEffect(() => {
    const delayMs = Math.max(tickMs, earliest - Date.now());
    if (delayMs > delayMsMax) return undefined;
    const timer = setTimeout(reload, delayMs);
    return () => clearTimeout(timer);
  }, [earliest]);
}
