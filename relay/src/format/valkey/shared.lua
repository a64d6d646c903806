-- Begins or ends the decision of one installation. KEYS[1] has the longest decision of all installations, and KEYS[2] all
-- of them while there are several. ARGV: the installation followed by the ports of a scoped block, its event or nothing,
-- and the end in milliseconds.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local left, current = redis.call('PTTL', KEYS[1]), redis.call('GET', KEYS[1])
local all = cjson.decode(redis.call('GET', KEYS[2]) or '{}')
local owner = current and string.match(current, '^{"event_id":"[^"]*","installation":"(%x+)"')
owner = owner and owner .. (string.match(current, '"ports":"(%w+)"') or '')
if owner and not all[owner] then all[owner] = {current, now + left} end
all[ARGV[1]] = ARGV[2] ~= '' and {ARGV[2], tonumber(ARGV[3])} or nil
local longest, count = nil, 0
for installation, decision in pairs(all) do
  if decision[2] <= now then
    all[installation] = nil
  else
    count = count + 1
    if not longest or decision[2] > longest[2] then longest = decision end
  end
end
local at = longest and string.format('%.0f', longest[2])
if longest then redis.call('SET', KEYS[1], longest[1], 'PXAT', at) else redis.call('DEL', KEYS[1]) end
if count > 1 then redis.call('SET', KEYS[2], cjson.encode(all), 'PXAT', at) else redis.call('DEL', KEYS[2]) end
return count
