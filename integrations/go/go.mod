module zabraserver

go 1.21
