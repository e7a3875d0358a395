#!/usr/bin/python3
"""The group catches up."""
import sys
import time

from helper_log import SERVERS, Consumer, TopicPartition

consumer = Consumer({**SERVERS, "group.id": "app", "enable.auto.commit": False})
partitions = [TopicPartition("events", number) for number in range(4)]
ends = [consumer.get_watermark_offsets(partition, 10)[1] for partition in partitions]
for attempt in range(15):
    if all(max(it.offset, 0) >= end for it, end in zip(consumer.committed(partitions, 10), ends)):
        break
    time.sleep(1)
else:
    sys.exit("the group has stopped consuming")
