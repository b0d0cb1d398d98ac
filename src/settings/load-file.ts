import { resolve } from "node:path";
import { limits } from "../base/limits.ts";
import { expandPath, systemFiles } from "../platform/disk/files.ts";
import type { FileReading } from "./file-entries.ts";
import { isRedisConf, readRedisConf } from "./foreign/redis-conf.ts";

/**
 * Reads a configuration file: kvorum's or etcd's YAML, or a redis.conf. The contents decide the format. Rejects
 * with KvorumError if the file is unreadable.
 */
export async function loadConfigFile(written: string): Promise<FileReading> {
  const path = expandPath(written);
  const text = systemFiles.readSavedText(path, limits.configBytesMax);
  if (isRedisConf(text)) return { ...readRedisConf({ path, text }), path: resolve(path) };
  // Imported only here, because loading the YAML parser adds a sixth to the startup time of a node.
  const { readConfigFile } = await import("./config-file.ts");
  return { ...readConfigFile({ path, text }), path: resolve(path) };
}
