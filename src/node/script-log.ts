import type { Engine } from "../engine/engine.ts";
import type { Logger } from "../platform/logger.ts";

/** LOG_NOTICE, the lowest level of `redis.log` that is logged at the level info. */
const noticeLevel = 2;

/**
 * Writes the messages of `redis.log` to this node's log. Every member executes a script that writes, so every
 * member logs the line. The text comes from a client, so it is never logged as an error of the node, whatever
 * its level.
 */
export function logScripts(engine: Engine, logger: Logger): void {
  engine.onScriptLog = (level, message) => {
    // Lua strings have one character per byte.
    const text = `script: ${Buffer.from(message, "latin1").toString()}`;
    if (level >= noticeLevel) logger.info(text);
    else logger.debug(text);
  };
}
