import os
import sys

sys.path.insert(0, os.environ["WHITEWATER_SYSTEM"] + "/lib/mock")
from confluent_kafka import Consumer, Producer, TopicPartition

__all__ = ["SERVERS", "Consumer", "Producer", "TopicPartition"]

SERVERS = {"bootstrap.servers": "n1:9091"}
