#!/usr/bin/env ruby
payload = $stdin.read.chomp
Process.daemon(true)
sleep 5                                     # the long work
File.write("work.log", "#{payload} is done\n", mode: "a")
