// The Lua scripts with which the dashboard lists queues, jobs and dead letters. This file must not depend on Node.js.

import { queueFunctions, stateFunctions } from "./queue-scripts.ts";

/** Returns the consumers of the group ARGV[1] whose pending jobs can be in the state ARGV[2]. */
export const ownersSource: string = `${stateFunctions}
local stream, group, wanted, owners = KEYS[1], ARGV[1], ARGV[2], {}
for _, each in ipairs(groupsOf(stream)) do
  for _, row in ipairs(each.name == group and redis.call('XPENDING', stream, group)[4] or {}) do
    local owner = row[1]
    local state = isWorker(owner) and 'running' or stateOf(nil, redis.call('XPENDING', stream, group, '-', '+', 1, owner)[1])
    -- Only the jobs in the schedule differ in their state.
    if state == wanted or (owner == 'kvorum:delayed' and wanted ~= 'running') then owners[#owners + 1] = owner end
  end
end
return owners`;

/**
 * Examines a bounded part of one owner's jobs, or with the owner '' of the new ones. The keys are the stream and the
 * group's schedule. Returns the ID after which to continue, or '' at the end, and the jobs that have the wanted state.
 */
export const jobsSource: string = `${stateFunctions}
local stream, schedule, group, wanted, owner, after = KEYS[1], KEYS[2], ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local rows, budget, isScheduled = {}, 500, owner == 'kvorum:delayed'
local function add(id, entry, pending)
  local state, due, attempts = stateOf(entry, pending, isScheduled and redis.call('ZSCORE', schedule, id))
  if state == wanted then
    rows[#rows + 1] = { id, attempts, due - now, string.sub(entry and field(entry, 'payload') or '', 1, 401) }
  end
end
if owner == '' then
  local groups, lastId = groupsOf(stream)
  for _, each in ipairs(groups) do
    if each.name == group then lastId = each.lastId end
  end
  if not lastId and #groups > 0 then return { '', rows } end
  if lastId and isAfter(lastId, after) then after = lastId end
  return { scan(stream, after, '+', budget, function(entry) add(entry[1], entry) end), rows }
end
if isScheduled and wanted == 'waiting' and redis.call('ZCOUNT', schedule, '-inf', now) == 0
  and not hasDueBundle(schedule) then return { '', rows } end
for _, pending in ipairs(redis.call('XPENDING', stream, group, '(' .. after, '+', budget, owner)) do
  local id, entry = pending[1], entryOf(stream, pending[1])
  add(id, entry, pending)
  budget = budget - (entry and costOf(entry) or 1)
  if budget <= 0 then return { id, rows } end
end
return { '', rows }`;

/**
 * Returns the length, the groups and the number of dead letters of a stream if it looks like a queue: its first entry
 * is a job, it has dead letters, or it has groups and no entries.
 */
export const inspectSource: string = `${queueFunctions}
if redis.call('TYPE', KEYS[1]).ok ~= 'stream' then return end
local first, names = redis.call('XRANGE', KEYS[1], '-', '+', 'COUNT', 1)[1], {}
for i, group in ipairs(groupsOf(KEYS[1])) do names[i] = group.name end
local isJob = first and field(first, 'payload') and #first[2] == (field(first, 'delay') and 4 or 2)
if isJob or redis.call('EXISTS', KEYS[2]) == 1 or (not first and #names > 0) then
  return { redis.call('XLEN', KEYS[1]), names, tonumber(redis.pcall('XLEN', KEYS[2])) or 0 }
end`;

/**
 * Returns up to ARGV[2] entries from the ID ARGV[1] down, with long values truncated, and the ID at which to continue. With
 * ARGV[3], it returns only those of that group, and may end the page early.
 */
export const letterPageSource: string = `${queueFunctions}
local page, from, budget = {}, ARGV[1], 10000
while true do
  local entry = redis.call('XREVRANGE', KEYS[1], from, '-', 'COUNT', 1)[1]
  if not entry then return { page } end
  local isWanted = not ARGV[3] or field(entry, 'group') == ARGV[3]
  if budget <= 0 or (isWanted and #page == tonumber(ARGV[2])) then return { page, entry[1] } end
  if isWanted then
    for i, text in ipairs(entry[2]) do entry[2][i] = string.sub(text, 1, 16384) end
    page[#page + 1] = entry
  end
  from, budget = '(' .. entry[1], budget - costOf(entry)
end`;

/** Returns the ID after which to continue, and the IDs of some dead letters in (ARGV[1], ARGV[2]], of the group ARGV[3] if it is given. */
export const letterIdsSource: string = `${queueFunctions}
local ids = {}
local function visit(entry)
  if not ARGV[3] or field(entry, 'group') == ARGV[3] then ids[#ids + 1] = entry[1] end
end
return { scan(KEYS[1], ARGV[1], ARGV[2], 1000, visit), ids }`;
