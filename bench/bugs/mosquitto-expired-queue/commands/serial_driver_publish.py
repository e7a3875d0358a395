#!/usr/bin/python3
"""Publishes 50 messages of which 48 expire after a second, and notes the others."""
import os
import sys
import time

sys.path.insert(0, os.environ["WHITEWATER_SYSTEM"] + "/lib/client")
import paho.mqtt.client as mqtt
from paho.mqtt.properties import PacketTypes, Properties

name = "p" + os.environ["WHITEWATER_SEED"]
client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, name, protocol=mqtt.MQTTv5)
client.reconnect_delay_set(1, 2)
client.connect("n1", keepalive=3)
client.loop_start()
for number in range(50):
    properties = Properties(PacketTypes.PUBLISH)
    if number % 25 != 24:
        properties.MessageExpiryInterval = 1
    sent = client.publish("readings", f"{name}-{number}", qos=1, properties=properties)
    if sent.rc == 0:
        sent.wait_for_publish(8)
    if sent.rc or not sent.is_published():
        raise ConnectionError("the broker did not accept the message")
    if properties.isEmpty():
        with open(os.environ["WHITEWATER_NOTES"] + "/accepted", "a") as notes:
            print(f"{name}-{number}", file=notes)
    time.sleep(0.01)
client.disconnect()
