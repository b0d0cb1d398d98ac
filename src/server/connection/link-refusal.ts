import { crossSlot, slotsMoving } from "../../engine/executor/slot-check.ts";

/**
 * On a link, this replaces the "-" of an error with which a shard refuses a command's slots. The sender then
 * sends the command again. A script can return the same text after it has written, but not this reply type.
 */
export const refusalType = "?";

/** Whether an error has the text with which a shard refuses a command's slots. */
export function isSlotRefusal(error: string): boolean {
  return error.startsWith(slotsMoving) || error === crossSlot || error.startsWith("MOVED ");
}
