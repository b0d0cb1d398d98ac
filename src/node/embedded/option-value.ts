import type { Address } from "../../base/address.ts";
import type { PolicyName } from "../../engine/state/eviction/policy.ts";
import type { SettingKey, SettingValues } from "../../settings/table.ts";

/** The values that an option accepts for a setting. Undefined selects the default. */
export type OptionValue<Key extends SettingKey> =
  (Key extends "maxmemoryPolicy" ? AnyPolicy : Written<SettingValues[Key]>) | undefined;

/** Editors suggest the names. Programs may also pass a `string`, which is checked at run time. */
type AnyPolicy = PolicyName | (string & {});

/** Rejects a literal that is not the name of a policy in any letter case. Wider types such as `string` pass. */
export type CheckedPolicy<Given extends string> = Given extends unknown
  ? Record<never, never> extends Record<Given, true>
    ? Given
    : Lowercase<Given> extends PolicyName
      ? Given
      : PolicyName
  : never;

/** How a parsed value is written: a number may have a unit, as in "100mb", and an address may be only a port. */
type Written<Value> = Value extends number
  ? number | `${number}${string}`
  : Value extends Address
    ? string | number
    : Value extends string | boolean
      ? Value
      : string;
