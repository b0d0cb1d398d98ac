import type { Address } from "../../base/address.ts";
import type { SettingKey, SettingValues } from "../../settings/table.ts";

/** The values that an option accepts for a setting. Undefined selects the default. */
export type OptionValue<Key extends SettingKey> = Written<SettingValues[Key]> | undefined;

/** How a parsed value is written: a number may have a unit, as in "100mb", and an address may be only a port. */
type Written<Value> = Value extends number
  ? number | `${number}${string}`
  : Value extends Address
    ? string | number
    : Value extends string | boolean
      ? Value
      : string;
