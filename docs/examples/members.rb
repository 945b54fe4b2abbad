#!/usr/bin/env ruby
$stdin.each_line do |line|
  name, address, role, tags = line.chomp.split("\t", -1)
  role = "no role" if role.empty?
  File.write("members.log", "#{ENV["SERF_EVENT"]} #{name} #{address} #{role}\n", mode: "a")
end
