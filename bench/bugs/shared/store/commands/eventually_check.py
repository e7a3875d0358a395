#!/usr/bin/python3 -S
from helper_model import check
from helper_store import Store

store = Store()
check(store.read())
