/**
 * The script with which `kvorum import` writes a batch of unrelated keys. ARGV has the command (SET or RESTORE), the value
 * of each key, and then, if the keys expire, their expiry times. It returns the indexes of the keys that it has not written.
 */
export const importScript: string = `local keys, args, call, failed = KEYS, ARGV, redis.pcall, {}
local count, isString = #keys, args[1] == "SET"
if isString and #args == 1 + count then
  local words = {}
  for i = 1, count do
    words[2 * i - 1] = keys[i]
    words[2 * i] = args[1 + i]
  end
  if not call("MSET", unpack(words)).err then return failed end
end
for i = 1, count do
  local key, value, deadline, reply = keys[i], args[1 + i], args[1 + count + i]
  if not isString then reply = call("RESTORE", key, deadline or "0", value, "REPLACE", "ABSTTL")
  elseif deadline then reply = call("SET", key, value, "PXAT", deadline)
  else reply = call("SET", key, value) end
  if reply.err then failed[#failed + 1] = i - 1 end
end
return failed`;
