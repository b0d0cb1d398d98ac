import { spareBitopBytes } from "../../../../engine/commands/bitmap/bitop.ts";
import type { ServerContext } from "../../../context.ts";
import { totalsSinceReset } from "../../../stats/totals.ts";
import type { Field } from "./field.ts";

export function memoryFields(server: ServerContext): Field[] {
  const { parts, stats, settings, replica, clientMemory } = server;
  server.releaser.collectGarbage();
  const used = server.usedBytes();
  const peak = Math.max(used, stats.peakBytes);
  const resident = parts.process.residentBytes();
  const { programBytes, dataBytes: dataset, etcdBytes } = server.budget.assess();
  const { scriptBytes, libraryBytes } = replica.store.scripting;
  const { background, gapBytes, eviction } = replica.store;
  const { unsentRaftBytes = 0, unsentRelayBytes = 0 } = replica.peerStats ?? {};
  const { cachedBytes = 0, unwrittenBytes = 0 } = replica.persistence?.files ?? {};
  // The store's pages add the free slots between records, and the allocator also holds empty pages and spare buffers.
  const active = used + gapBytes;
  const held =
    active +
    eviction.freedBytes +
    server.inputPool.spareBytes +
    server.outputPool.spareBytes +
    spareBitopBytes();
  return [
    ...bytesFields("used_memory", used),
    ...bytesFields("used_memory_rss", resident),
    ...bytesFields("used_memory_peak", peak),
    ["used_memory_peak_perc", percent(used, peak)],
    ["used_memory_overhead", used - dataset],
    ["used_memory_startup", programBytes],
    ["used_memory_dataset", dataset],
    ["used_memory_dataset_perc", percent(dataset, used)],
    ["allocator_allocated", used],
    ["allocator_active", active],
    ["allocator_resident", held],
    ["allocator_muzzy", 0],
    ...bytesFields("total_system_memory", parts.process.systemBytes),
    // Lua values exist only while a script runs, so only the stored code counts.
    ...bytesFields("used_memory_lua", scriptBytes),
    ["used_memory_vm_eval", scriptBytes],
    ["used_memory_vm_functions", libraryBytes],
    ...bytesFields("used_memory_vm_total", scriptBytes + libraryBytes),
    ["used_memory_scripts_eval", scriptBytes],
    ["used_memory_functions", libraryBytes],
    ...bytesFields("used_memory_scripts", scriptBytes + libraryBytes),
    ["number_of_cached_scripts", replica.store.scripting.scripts],
    ["number_of_functions", replica.store.scripting.functions],
    ["number_of_libraries", replica.store.scripting.libraries],
    ...bytesFields("maxmemory", settings.maxmemoryBytes),
    ["maxmemory_policy", settings.maxmemoryPolicy],
    ...excessFields("allocator_frag", active, used),
    ...excessFields("allocator_rss", held, active),
    ...excessFields("rss_overhead", resident, held),
    ...excessFields("mem_fragmentation", resident, used),
    ["mem_not_counted_for_evict", clientMemory.bytes + etcdBytes],
    ["mem_history", replica.store.history.bytes],
    ["mem_replication_backlog", cachedBytes],
    ["mem_total_replication_buffers", cachedBytes + unsentRaftBytes],
    ["mem_clients_slaves", unsentRaftBytes],
    ["mem_clients_normal", clientMemory.bytes],
    ["mem_cluster_links", unsentRelayBytes],
    ["mem_aof_buffer", unwrittenBytes],
    ["mem_allocator", "kvorum"],
    ["mem_overhead_db_hashtable_rehashing", background.oldTableBytes],
    ["active_defrag_running", Number(background.isDefragmenting)],
    ["lazyfree_pending_objects", background.garbageTrees],
    ["lazyfreed_objects", totalsSinceReset(server).droppedTrees],
  ];
}

function excessFields(name: string, bytes: number, baseBytes: number): Field[] {
  return [
    [`${name}_ratio`, (bytes / Math.max(1, baseBytes)).toFixed(2)],
    [`${name}_bytes`, bytes - baseBytes],
  ];
}

function bytesFields(name: string, bytes: number): Field[] {
  return [
    [name, bytes],
    [`${name}_human`, humanBytes(bytes)],
  ];
}

/** Formats bytes as Redis does: 512B, 1.25M. */
function humanBytes(bytes: number): string {
  const power = bytes < 1024 ? 0 : Math.min(5, Math.floor(Math.log2(bytes) / 10));
  return power === 0 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(2)}${"KMGTP"[power - 1]}`;
}

function percent(part: number, whole: number): string {
  return `${((part * 100) / Math.max(1, whole)).toFixed(2)}%`;
}
