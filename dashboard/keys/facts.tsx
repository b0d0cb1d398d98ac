import { Countdown } from "../parts/countdown.tsx";
import { bytes, count } from "../parts/format.ts";
import type { Content } from "./content.ts";
import { kinds } from "./kinds.ts";
import { typeLabel } from "./types.tsx";

/** The type, size, TTL and lease of a key. */
export function Facts({ type, length, size, expiresAtMs, lease }: Content) {
  const unit = kinds[type]?.unit;
  return (
    <ul class="facts">
      <li class={`type ${typeLabel(type)}`}>{typeLabel(type)}</li>
      {length !== undefined && <li>{unit === undefined ? bytes(length) : count(length, ...unit)}</li>}
      {size > 0 && <li>{bytes(size)} in memory</li>}
      {(expiresAtMs !== undefined || !lease) && (
        <li>
          {expiresAtMs === undefined ? (
            "No TTL"
          ) : (
            <Countdown expiresAtMs={expiresAtMs} format={(time) => `Expires in ${time}`} />
          )}
        </li>
      )}
      {lease && (
        <li>
          <a href="#locks">Lease {lease}</a>
        </li>
      )}
    </ul>
  );
}
